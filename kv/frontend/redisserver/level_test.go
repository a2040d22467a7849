package redisserver_test

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"raftkv/kv/frontend/clusterinfo"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/replication/group"
)

// While a cluster is upgraded, nothing comes into the log that old replicas do not know:
// in a transaction, not even a read.
func TestNewCommandsWaitForTheEndOfAnUpgrade(t *testing.T) {
	g := newFakeGroup(1)
	g.old = true
	c := dial(t, "loops", &fakeNode{groups: []*fakeGroup{g}}, g)
	r := bufio.NewReader(c)
	for _, x := range []struct{ command, want string }{
		{"SETBIT k 1 1", "-ERR 'setbit' needs feature level 1 and the cluster has 0"},
		{"RAFTKV.ONCE k me 1 SETBIT k 1 1", "-ERR 'setbit' needs"},
		{"GETBIT k 1", ":1"},
		{"MULTI", "+OK"},
		{"GET k", "+QUEUED"},
		{"GETBIT k 1", "-ERR 'getbit' needs"},
		{"EXEC", "-EXECABORT"},
		{`EVAL "return redis.pcall('hset', KEYS[1], 'f', 'v')" 1 h`, "-ERR 'hset' needs feature level 6"},
		{`EVAL "return redis.pcall('setbit', KEYS[1], 1, 1)" 1 k`, ":1"}, // the log gets what comes of it
	} {
		fmt.Fprintf(c, "%s\r\n", x.command)
		if got, err := r.ReadString('\n'); err != nil || !strings.HasPrefix(got, x.want) {
			t.Errorf("%s: %q, want %q: %v", x.command, got, x.want, err)
		}
	}
}

// A read may be queued while another node leads, which needs no level, and come into the log later.
func TestQueuedReadsWaitForTheEndOfAnUpgrade(t *testing.T) {
	g := newFakeGroup(1)
	g.old = true
	n := &fakeNode{groups: []*fakeGroup{g}}
	c := dial(t, "loops", n, g)
	r := bufio.NewReader(c)
	for _, x := range []struct {
		unled         bool
		command, want string
	}{
		{true, "READONLY", "+OK"},
		{true, "MULTI", "+OK"},
		{true, "GETBIT k 1", "+QUEUED"},
		{false, "APPEND k v", "+QUEUED"},
		{false, "EXEC", "-EXECABORT Transaction discarded because of: ERR 'getbit' needs feature level 1"},
	} {
		n.unled.Store(x.unled)
		fmt.Fprintf(c, "%s\r\n", x.command)
		if got, err := r.ReadString('\n'); err != nil || !strings.HasPrefix(got, x.want) {
			t.Errorf("%s: %q, want %q: %v", x.command, got, x.want, err)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.logged["APPEND"] || g.logged["GETBIT"] {
		t.Errorf("the log has %v", g.logged)
	}
}

// startingCluster is a cluster whose group 0 replays its log until level is set.
type startingCluster struct {
	txn.Cluster
	level atomic.Int64
	asked chan struct{}
}

func (c *startingCluster) FeatureLevel() (int, bool) {
	level := int(c.level.Load())
	select {
	case c.asked <- struct{}{}:
	default:
	}
	return level, level > 0
}

func (*startingCluster) LocalReplica(uint32) *group.Group { return new(group.Group) }

type standaloneNode struct{ *fakeNode }

func (standaloneNode) Topology() clusterinfo.Topology { return clusterinfo.Topology{Standalone: true} }

// serveStandalone runs a server whose address is that of a standalone port.
func serveStandalone(t *testing.T, cluster txn.Cluster, groups ...*fakeGroup) *world {
	var listeners [2]net.Listener
	for i := range listeners {
		var err error
		if listeners[i], err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			t.Fatal(err)
		}
	}
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	w := serveGroups(t, listeners[0], redisserver.Options{Cluster: cluster}, groups...)
	w.addr = listeners[1].Addr().String()
	serving.Go(func() { w.ServeAs(listeners[1], standaloneNode{w.node}, w.addr) })
	return w
}

// A starting node neither grants nor refuses databases before it knows the feature level.
func TestFirstCommandsWaitForTheLevel(t *testing.T) {
	for level, want := range map[int64]string{7: "ERR SELECT is not allowed", 8: "OK"} {
		cluster := &startingCluster{asked: make(chan struct{}, 1)}
		w := serveStandalone(t, cluster, newFakeGroup(1), newFakeGroup(2))
		p := w.dial(t)
		p.send("SELECT", "1")
		<-cluster.asked
		cluster.level.Store(level)
		if got := p.get(); !strings.HasPrefix(got, want) {
			t.Errorf("level %d: %q", level, got)
		}
	}
}

// joiningCluster has no replica of group 0, so commands do not wait for its level.
type joiningCluster struct {
	txn.Cluster
	known bool
}

func (c joiningCluster) FeatureLevel() (int, bool)      { return 7, c.known }
func (joiningCluster) LocalReplica(uint32) *group.Group { return nil }

// A client that ignores the refusal would write to database 0, although the cluster may have databases.
func TestRefusedSelectClosesOnlyIfTheLevelIsUnknown(t *testing.T) {
	for _, known := range []bool{true, false} {
		p := serveStandalone(t, joiningCluster{known: known}, newFakeGroup(1), newFakeGroup(2)).dial(t)
		p.send("SELECT", "1")
		if got := p.get(); !strings.HasPrefix(got, "ERR SELECT is not allowed") {
			t.Fatalf("SELECT gets %q", got)
		}
		_, _ = p.Write([]byte("PING\r\n")) // it may be closed
		if reply, _ := p.r.ReadString('\n'); (reply == "+PONG\r\n") != known {
			t.Errorf("level known: %v; PING gets %q", known, reply)
		}
	}
}
