package console_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/kv/ui/console"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

// moving is a cluster of two nodes and groups. Group 2 changes its leader after a command about all
// keys, as often as moves says.
type moving struct {
	t     *testing.T
	redis [2]net.Listener

	mu    sync.Mutex
	keys  [2]int // of the groups
	leads [2]int // node, by group
	moves int
}

var halves = [2]shard.Range{{0, 8191}, {8192, shard.Slots - 1}}

func newMoving(t *testing.T, moves int) (*moving, *console.Console) {
	m := &moving{t: t, keys: [2]int{1, 2}, leads: [2]int{0, 1}, moves: moves}
	for i := range m.redis {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		m.redis[i] = l
		t.Cleanup(func() { l.Close() })
		go func() {
			for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
				go m.serve(i, nc)
			}
		}()
	}
	status := httptest.NewServer(http.HandlerFunc(m.status))
	t.Cleanup(status.Close)
	return m, open(t, console.Options{Addrs: []string{strings.TrimPrefix(status.URL, "http://")}})
}

func (m *moving) status(w http.ResponseWriter, _ *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var s wire.Status
	for i := range 2 {
		s.Nodes = append(s.Nodes, wire.NodeStatus{ID: fmt.Sprint("n", i+1), State: wire.NodeUp, Redis: m.redis[i].Addr().String()})
		s.Groups = append(s.Groups, wire.GroupStatus{ID: uint32(i + 1), Leader: fmt.Sprint("n", m.leads[i]+1), Slots: halves[i : i+1]})
	}
	json.NewEncoder(w).Encode(s)
}

func (m *moving) serve(node int, nc net.Conn) {
	defer nc.Close()
	for in := bufio.NewReader(nc); ; {
		request, err := resp.ReadReply(in)
		if err != nil {
			return
		}
		reply := m.answer(node, strings.ToLower(string(request.Elems[0].Str)))
		if _, err := nc.Write(resp.AppendReply(nil, &reply, 2)); err != nil {
			return
		}
	}
}

func (m *moving) answer(node int, name string) kv.Reply {
	m.mu.Lock()
	defer m.mu.Unlock()
	keys, line := 0, fmt.Sprintf("id %s@1 myself,master - 0 0 1 connected", m.redis[node].Addr())
	for group, leader := range m.leads {
		if leader != node {
			continue
		}
		line += " " + halves[group].String()
		keys += m.keys[group]
		if name == "flushall" {
			m.keys[group] = 0
		}
	}
	switch name {
	case "cluster":
		return kv.BulkString(line)
	case "dbsize", "flushall":
		if m.moves > 0 {
			m.moves--
			m.leads[1] = 1 - m.leads[1]
		}
		if name == "dbsize" {
			return kv.IntReply(int64(keys))
		}
		return kv.OK
	}
	return kv.ErrorReply("ERR " + name)
}

// A group that changes its leader while all are asked is neither missed nor counted twice.
func TestAllKeysWhileLeadersChange(t *testing.T) {
	t.Parallel()
	m, c := newMoving(t, 1)
	run(t, c, step{"dbsize", "(integer) 3"})
	m.mu.Lock()
	m.leads, m.moves = [2]int{0, 1}, 1
	m.mu.Unlock()
	run(t, c, step{"flushall", "OK"})
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.keys != [2]int{} {
		t.Errorf("the groups have %d keys", m.keys)
	}
}

// If that does not end, nobody is told that all keys are gone, or that none is.
func TestFlushInPart(t *testing.T) {
	t.Parallel()
	_, c := newMoving(t, 1_000_000)
	cluster.Eventually(t, "a flush that has begun in time", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		text, err := c.Run(ctx, "flushall")
		if err == nil && !strings.Contains(text, "UNCERTAIN") {
			t.Errorf("it says %q", text)
		}
		return err
	})
}
