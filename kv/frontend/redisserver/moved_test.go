package redisserver_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/clusterinfo"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/group"
)

// movingNode is a node that leads two groups. The slots go from the first to the second when
// the first command has been routed.
type movingNode struct {
	fakeNode
	mu     sync.Mutex
	routed int
}

func (n *movingNode) Route(uint16) routing.Route {
	n.mu.Lock()
	defer n.mu.Unlock()
	g := routing.Group(n.groups[1])
	if n.routed++; n.routed == 1 {
		g = bereft{n.groups[0]}
	}
	return routing.Route{Group: g, Leader: true, LeaderAddr: func() string { return "" }}
}

// bereft is a group that has given its slots away.
type bereft struct{ *fakeGroup }

func (bereft) Serves(uint16) bool { return false }
func (bereft) Propose(proposals ...*group.Proposal) {
	for _, p := range proposals {
		for range p.Ends {
			p.Replies = append(p.Replies, kv.ErrUnserved.Reply())
		}
		go p.Finish()
	}
}

// Commands of one pipeline are executed in their order also if their slot changes hands in
// between, from one group that the node leads to another.
func TestPipelineOverAMove(t *testing.T) {
	for _, way := range []string{"loops", "goroutines"} {
		for _, x := range []struct{ first, want string }{
			{"SET k 1", "+OK\r\n+OK\r\n$1\r\n2\r\n$1\r\n2\r\n"},
			{"GET k", "$-1\r\n+OK\r\n$1\r\n2\r\n$1\r\n2\r\n"},
		} {
			t.Run(way+" "+x.first, func(t *testing.T) {
				c := dialMoving(t, way)
				// Twice asked: once in the pipeline, and once when all is over.
				fmt.Fprintf(c, "%s\r\nSET k 2\r\nGET k\r\n", x.first)
				got := make([]byte, len(x.want))
				r := bufio.NewReader(c)
				before := len(x.want) - len("$1\r\n2\r\n")
				if _, err := io.ReadFull(r, got[:before]); err != nil {
					t.Fatalf("%q: %v", got, err)
				}
				fmt.Fprint(c, "GET k\r\n")
				if _, err := io.ReadFull(r, got[before:]); err != nil || string(got) != x.want {
					t.Errorf("%q, want %q: %v", got, x.want, err)
				}
			})
		}
	}
}

// dialMoving connects to a server whose slots go to another group behind the first command.
func dialMoving(t *testing.T, way string) net.Conn {
	n := &movingNode{fakeNode: fakeNode{groups: []*fakeGroup{newFakeGroup(1), newFakeGroup(2)}}}
	return dial(t, way, n, n.groups[0]) // what it has given away is not deleted yet
}

// dial connects to a server of n, in whose group g the key k is "old".
func dial(t *testing.T, way string, n redisserver.Node, g *fakeGroup) net.Conn {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := l.Addr().String()
	if way == "goroutines" {
		l = plainListener{l}
	}
	kept := group.NewProposal()
	kept.Add(resp.AppendCommand(nil, []byte("SET"), []byte("k"), []byte("old")))
	g.apply(kept)
	s := redisserver.New(n, redisserver.Options{MaxValue: 1 << 20, Logger: slog.New(slog.DiscardHandler)})
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	t.Cleanup(func() { s.Close(); <-served })
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(patience))
	return c
}

// Whatever looks at a key waits for its slot's new group, and does not fail.
func TestLooksWaitForMovingSlots(t *testing.T) {
	for _, x := range []struct{ command, want string }{
		{"WATCH k", "+OK\r\n"},
		{"OBJECT REFCOUNT k", "$-1\r\n"},
		{"MEMORY USAGE k", "$-1\r\n"},
		{"GET k", "$-1\r\n"},
		{"CLUSTER COUNTKEYSINSLOT 7629", ":0\r\n"},
	} {
		c := dialMoving(t, "loops")
		fmt.Fprintf(c, "%s\r\n", x.command)
		got := make([]byte, len(x.want))
		if _, err := io.ReadFull(c, got); err != nil || string(got) != x.want {
			t.Errorf("%s: %q, want %q: %v", x.command, got, x.want, err)
		}
	}
}

// handingNode is a node whose group hands its lead over and gets it back: for some commands
// it seems to lead and does not, then another node that has just ceased to.
type handingNode struct {
	fakeNode
	mu     sync.Mutex
	routed int
}

func (n *handingNode) Route(uint16) routing.Route {
	n.mu.Lock()
	defer n.mu.Unlock()
	nobody := func() string { return "" }
	switch n.routed++; {
	case n.routed == 1:
		return routing.Route{Group: n.groups[0], LeaderAddr: nobody}
	case n.routed < 6:
		return routing.Route{Group: unledGroup{n.groups[0]}, Leader: true, LeaderAddr: nobody}
	case n.routed == 6:
		return routing.Route{Group: n.groups[0], LeaderAddr: nobody}
	}
	return routing.Route{Group: n.groups[0], Leader: true, LeaderAddr: nobody}
}

// unledGroup is a group that has just lost its lead.
type unledGroup struct{ *fakeGroup }

func (unledGroup) ReadIndex(context.Context, group.ReadMode) error { return kv.ErrNoLeader }
func (unledGroup) Propose(proposals ...*group.Proposal) {
	for _, p := range proposals {
		for range p.Ends {
			p.Replies = append(p.Replies, kv.ErrNoLeader.Reply())
		}
		go p.Finish()
	}
}

// Clients wait while it is not settled who leads, whatever the node and its group think of it.
func TestCommandsWaitForALeader(t *testing.T) {
	for _, way := range []string{"loops", "goroutines"} {
		for command, want := range map[string]string{"SET k 1": "+OK\r\n", "GET k": "$3\r\nold\r\n", "OBJECT REFCOUNT k": ":1\r\n"} {
			n := &handingNode{fakeNode: fakeNode{groups: []*fakeGroup{newFakeGroup(1)}}}
			c := dial(t, way, n, n.groups[0])
			fmt.Fprintf(c, "%s\r\n", command)
			got := make([]byte, len(want))
			if _, err := io.ReadFull(c, got); err != nil || string(got) != want {
				t.Errorf("%s by %s: %q, want %q: %v", command, way, got, want, err)
			}
		}
	}
}

// formerNode is a node whose slots others lead, and that SCAN covers still.
type formerNode struct {
	fakeNode
	topology clusterinfo.Topology
}

func (n *formerNode) Topology() clusterinfo.Topology { return n.topology }
func (n *formerNode) Route(uint16) routing.Route {
	return routing.Route{Group: n.groups[0], LeaderAddr: func() string { return "h:7002" }}
}

// A client may read what SCAN has found, as redis-cli --bigkeys does, at a master that does not
// lead all of that any more. A replica wants READONLY.
func TestReadsAfterScan(t *testing.T) {
	const moved = "-MOVED 7629 h:7002\r\n"
	const found = "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nk\r\n"
	for _, x := range []struct {
		self, commands, want string
	}{
		{"n2", "GET k\r\nSCAN 0\r\nTYPE k\r\nSTRLEN k\r\nSET k 1\r\n", moved + found + "+string\r\n:3\r\n" + moved},
		{"n2", "SCAN 0\r\nRESET\r\nTYPE k\r\n", found + "+RESET\r\n" + moved},
		{"n4", "SCAN 0\r\nTYPE k\r\n", found + moved},
	} {
		for _, way := range []string{"loops", "goroutines"} {
			n := &formerNode{fakeNode: fakeNode{groups: []*fakeGroup{newFakeGroup(1)}}, topology: fiveNodes()}
			n.topology.Self = x.self
			c := dial(t, way, n, n.groups[0])
			fmt.Fprint(c, x.commands)
			got := make([]byte, len(x.want))
			if _, err := io.ReadFull(c, got); err != nil || string(got) != x.want {
				t.Errorf("%s: %q by %s: %q, want %q: %v", x.self, x.commands, way, got, x.want, err)
			}
		}
	}
}

// ownerOfK is a node that leads the slot of the key k, and no other.
type ownerOfK struct{ fakeNode }

func (n *ownerOfK) Route(slot uint16) routing.Route {
	return routing.Route{Group: n.groups[0], Leader: slot == 7629, LeaderAddr: func() string { return "h:7002" }}
}

// Redirects between the writes of a pipeline are answered in their places, and do not cut it into many proposals.
func TestRedirectsInAPipeline(t *testing.T) {
	const rounds = 20
	for _, way := range []string{"loops", "goroutines"} {
		g := newFakeGroup(1)
		c := dial(t, way, &ownerOfK{fakeNode{groups: []*fakeGroup{g}}}, g)
		fmt.Fprint(c, strings.Repeat("SET k 1\r\nSET a 1\r\n", rounds))
		want := strings.Repeat("+OK\r\n-MOVED 15495 h:7002\r\n", rounds)
		got := make([]byte, len(want))
		if _, err := io.ReadFull(c, got); err != nil || string(got) != want {
			t.Errorf("by %s: %q: %v", way, got, err)
		}
		if n := g.proposed.Load(); n > 2 { // the first read of a socket may be short
			t.Errorf("by %s: %d proposals", way, n)
		}
	}
}

func (g unledGroup) ReadIndexForKeys(ctx context.Context) (int64, error) {
	return 0, g.ReadIndex(ctx, group.Linearizable)
}
