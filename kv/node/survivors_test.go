package node

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/frontend/routing"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
)

// A pipeline is sent again and again. # stands for the number of the round, and @ for a name of the client. So the wanted reply to
// its last command shows that each round has run exactly once. {a}, {b} and {c} are in three groups.
var survivorPipelines = map[string][2]string{
	"INCR":            {"INCR {a}@", ":#"},
	"pipeline":        {"SET {b}@x #; GET {b}@x; RPUSH {b}@ #", ":#"},
	"MULTI":           {"MULTI; INCR {c}@; INCR {c}@x; EXEC", "*2 :# :#"},
	"WATCH":           {"WATCH {a}@; MULTI; INCR {a}@; EXEC", "*1 :#"},
	"script":          {"EVAL|return redis.call('incr', KEYS[1])|1|{b}@", ":#"},
	"session":         {"RAFTKV.ONCE {c}@ @ # INCR {c}@", ":#"},
	"queue":           {"LPUSH {a}@ x; BRPOP {a}@ 1; EXISTS {a}@", ":0"},
	"stream":          {"XADD {c}@ * f v; XLEN {c}@", ":#"},
	"MULTI across":    {"MULTI; INCR {a}@; INCR {b}@; EXEC", "*2 :# :#"},
	"script across":   {"EVAL|redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])|2|{b}@|{c}@", ":#"},
	"pipeline across": {"INCR {a}@; INCR {b}@; INCR {c}@; INCR {a}@x; INCR {b}@x", ":#"},
	"queue across":    {"LPUSH {c}@ x; BRPOP {a}@ {b}@ {c}@ 1; EXISTS {c}@", ":0"},
	"MSET":            {"MSET {a}@ # {b}@ #; INCRBY {b}@ 0", ":#"},
	"reads":           {"MGET {a}@ {b}@; DBSIZE; SCAN 0; KEYS none; RANDOMKEY; EXISTS {c}@", ":0"},
	"FLUSHDB":         {"SELECT 3; SET @ 1; FLUSHDB; EXISTS @", ":0"},
	"SCRIPT LOAD":     {"SCRIPT|LOAD|return '@#'; PING", "+PONG"},
}

// survivors runs all these pipelines, and writes by HTTP, at some nodes.
func (c failoverCluster) survivors(name string, at []*Node, during func()) {
	var clients sync.WaitGroup
	end := make(chan struct{})
	loop := func(round func(n string) bool) {
		clients.Go(func() {
			for n := 1; round(strconv.Itoa(n)); n++ {
				select {
				case <-end:
					return
				case <-time.After(5 * time.Millisecond):
				}
			}
		})
	}
	for _, n := range at {
		for kind, p := range survivorPipelines {
			conn, own := c.client(n), name+n.ID()+strings.ReplaceAll(kind, " ", "")
			loop(func(round string) bool {
				fill := strings.NewReplacer("#", round, "@", own)
				got := conn.pipeline(strings.Split(fill.Replace(p[0]), "; ")...)
				ok := got[len(got)-1] == fill.Replace(p[1]) && !slices.ContainsFunc(got, func(r string) bool { return r[0] == '-' || r == "*-1" })
				if !ok {
					c.t.Errorf("%s at %s, round %s: %.150q", kind, n.ID(), round, got)
				}
				return ok
			})
		}
		loop(func(round string) bool {
			status, text := requestKey(c.t.Context(), n, http.MethodPut, round)
			if status >= 300 || status == 0 {
				c.t.Errorf("HTTP at %s: %d %s", n.ID(), status, text)
			}
			return status == http.StatusOK || status == http.StatusNoContent
		})
	}
	during()
	close(end)
	clients.Wait()
}

func TestFailoverGivesSurvivorsNoError(t *testing.T) {
	for name, fault := range map[string]func(failoverCluster, *Node){
		"kill":      func(c failoverCluster, n *Node) { c.links.close(n.config.Peer, true) },
		"isolation": func(c failoverCluster, n *Node) { c.fault("isolate " + n.ID()) },
		"resets": func(c failoverCluster, n *Node) { // it stays the leader, so only fences end the waits
			for range 3 {
				c.links.close(n.config.Peer, false)
				time.Sleep(300 * time.Millisecond)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := startFailoverCluster(t, 3, 3)
				for round, led := range [][]uint32{{0, 1, 2, 3}, {0}, {1, 3}} {
					for id := range uint32(4) {
						c.lead(map[bool]string{true: "n3", false: "n2"}[slices.Contains(led, id)], id)
					}
					c.fault("delay 4ms")
					c.survivors(fmt.Sprint("r", round), []*Node{c.all["n1"], c.all["n2"]}, func() {
						rest(100 * time.Millisecond)
						fault(c, c.all["n3"])
						time.Sleep(1200 * time.Millisecond)
					})
					c.heal()
					c.until(c.client(c.all["n3"]), "MSET a 1 b 1 c 1")
				}
			})
		})
	}
}

// The slot of data moves back and forth, and is in the group of ready half of the time.
func TestPipelineKeepsItsOrderWhileASlotMoves(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startFailoverCluster(t, 3, 2)
		c.fault("delay 1ms")
		var clients sync.WaitGroup
		end := make(chan struct{})
		loop := func(n *Node, round func(at client, i int)) {
			at := c.client(n)
			clients.Go(func() {
				for i := 1; !t.Failed(); i++ {
					select {
					case <-end:
						return
					case <-time.After(time.Millisecond):
						round(at, i)
					}
				}
			})
		}
		for id, n := range c.all {
			data, ready := "{a}"+id, "{b}"+id
			loop(n, func(at client, i int) {
				at.pipeline(fmt.Sprint("SET ", data, " ", 1e6+i), fmt.Sprint("SET ", ready, " ", 1e6+i))
			})
			loop(n, func(at client, _ int) {
				if got := at.pipeline("GET "+ready, "GET "+data); got[0] > got[1] {
					t.Errorf("at %s, ready and data are %q", id, got)
				}
			})
		}
		for i := range 12 {
			slot := shard.Slot([]byte([]string{"a", "a", "b"}[i%3]))
			c.order("POST", "/v1/migrations", fmt.Sprintf(`{"slots":[[%d,%d]],"to":%d}`, slot, slot, 3-c.all["n1"].routes.Owner(slot)))
			c.migrationsEnd("n1")
		}
		close(end)
		clients.Wait()
	})
}

func TestCountsIncludeAMovingSlot(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startFailoverCluster(t, 3, 2)
		c.until(c.client(c.all["n1"]), "SET a 1")
		c.fault("delay 1ms")
		var clients sync.WaitGroup
		moving, end := context.WithCancel(t.Context())
		for _, n := range c.all {
			for command, want := range map[string]string{"DBSIZE": ":1", "RANDOMKEY": "$1 a"} {
				at := c.client(n)
				clients.Go(func() {
					for moving.Err() == nil && !t.Failed() {
						at.want(command, want)
						time.Sleep(time.Millisecond)
					}
				})
			}
		}
		slot := shard.Slot([]byte("a"))
		for range 4 {
			c.order("POST", "/v1/migrations", fmt.Sprintf(`{"slots":[[%d,%d]],"to":%d}`, slot, slot, 3-c.all["n1"].routes.Owner(slot)))
			c.migrationsEnd("n1")
		}
		end()
		clients.Wait()
	})
}

// stallingNetwork holds up a connection for 8 s when it carries the word "stalled".
type stallingNetwork struct{ transport.Network }

type stallingConn struct{ net.Conn }

func (n stallingNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	nc, err := n.Network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return stallingConn{nc}, nil
}

func (c stallingConn) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("stalled")) {
		time.Sleep(8 * time.Second)
	}
	return c.Conn.Write(b)
}

// The write is still on its way to the leader when its client gets UNCERTAIN. The script proposes nothing to that group.
func TestUncertainWritePrecedesAScript(t *testing.T) {
	for name, script := range map[string]string{
		"that changes nothing":   "EVAL|return redis.call('get', KEYS[1])|1|a",
		"with an undeclared key": "EVAL|redis.call('incr', KEYS[1]) return redis.call('get', 'a')|1|b",
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				s := newShardedOn(t, 3, 3, func(config *Config) {
					if config.ID == "n2" {
						config.Network = stallingNetwork{config.Network}
					}
				})
				s.lead("n1", s.groupOf("a"))
				s.lead("n3", s.groupOf("b"))
				s.lead("n3", shard.Controller)
				c := s.dial(s.list[1])
				c.want("SET a first", "+OK")
				c.wantPrefix("SET a stalled", "-UNCERTAIN")
				seen := "-"
				for seen[0] == '-' {
					time.Sleep(100 * time.Millisecond)
					seen = c.do(script)
				}
				time.Sleep(5 * time.Second)
				c.want("GET a", seen)
			})
		})
	}
}

// Two candidates on slow links often split their votes, so that an election takes more than a second.
func TestCommandsOutlastASplitVote(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startFailoverCluster(t, 3, 1)
		for range 8 {
			leader, followers := c.roles()
			at := c.client(followers[0])
			c.fault("delay 25ms")
			rest(time.Second)
			c.fault("isolate " + leader.ID())
			time.Sleep(500 * time.Millisecond)
			began := time.Now()
			if got := at.do("SET a 1"); got != "+OK" && time.Since(began) < routing.HandoverTimeout {
				t.Errorf("%s after %v", got, time.Since(began))
			}
			c.heal()
			time.Sleep(time.Second)
		}
	})
}
