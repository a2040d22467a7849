package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/balancer/plan"
	"raftkv/kv/cluster/join"
	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/nettest"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// nodes are those of one cluster, all in this process.
type nodes struct {
	t    *testing.T
	base int  // port
	tcp  bool // real sockets instead of nettest.Memory
	all  map[string]*Node
	edit func(*Config) // what else the nodes are configured with, or nil
}

const mostNodes = 6

// inVirtualTime runs a test of a cluster in a synctest bubble, in parallel with others because they wait for the disk.
// The clock advances only while all goroutines are blocked, so a loop that polls must sleep.
//
// Such tests never leave the processors idle. A test in real time must not be parallel to them: it would miss heartbeats.
func inVirtualTime(t *testing.T, test func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, test)
}

// httpClient reaches the nodes. It keeps no connections, which would outlive their bubble.
var httpClient = &http.Client{Transport: &http.Transport{DialContext: nettest.Memory.DialContext, DisableKeepAlives: true}}

// dialRedis connects to a node's Redis port.
func dialRedis(t *testing.T, addr string) (*cluster.Conn, error) {
	nc, err := nettest.Memory.Dial(t.Context(), addr)
	if err != nil {
		return nil, err
	}
	return cluster.NewConn(addr, nc), nil
}

// newNodes begins a test of a cluster on the network in memory.
func newNodes(t *testing.T) *nodes {
	t.TempDir() // so that folders are removed after the nodes have left them
	c := &nodes{t: t, base: nettest.Memory.FreePorts(3 * mostNodes), all: make(map[string]*Node)}
	t.Cleanup(func() {
		for _, n := range c.all {
			if err := n.Close(); err != nil {
				t.Error(err)
			}
		}
	})
	return c
}

func (c *nodes) addr(kind, i int) string {
	return fmt.Sprintf("127.0.0.1:%d", c.base+kind*mostNodes+i-1)
}

// open starts node i in dir and waits until it is ready; the first one begins the
// cluster.
func (c *nodes) open(i int, dir string) *Node {
	c.t.Helper()
	n := c.start(i, dir)
	cluster.Eventually(c.t, n.ID()+" ready", func() error { return n.Ready(c.t.Context()) })
	return n
}

// start is open without waiting.
func (c *nodes) start(i int, dir string) *Node {
	c.t.Helper()
	n, err := Open(c.config(i, dir))
	if err != nil {
		c.t.Fatal(err)
	}
	c.all[n.ID()] = n
	return n
}

// config is what node i runs with.
func (c *nodes) config(i int, dir string) Config {
	config := Config{ID: fmt.Sprint("n", i), Dir: dir, Redis: c.addr(0, i), HTTP: c.addr(1, i), Peer: c.addr(2, i), MinFree: 1 << 20}
	if !c.tcp {
		config.Network, config.VirtualTime = nettest.Memory, true
	}
	if i == 1 {
		config.Bootstrap = true
	} else {
		config.Join = []string{c.addr(2, 1)}
	}
	if c.edit != nil {
		c.edit(&config)
	}
	return config
}

// stop ends a node.
func (c *nodes) stop(n *Node) {
	c.t.Helper()
	if err := n.Close(); err != nil {
		c.t.Fatal(err)
	}
	delete(c.all, n.ID())
}

// change changes the map.
func (c *nodes) change(n *Node, change []byte) {
	c.t.Helper()
	cluster.Eventually(c.t, "a change of the map", func() error {
		_, err := n.cluster.ChangeMap(c.t.Context(), change)
		return err
	})
}

// voters waits until group 1 has just these voters, in the map and in raft.
func (c *nodes) voters(want ...string) {
	c.t.Helper()
	cluster.Eventually(c.t, fmt.Sprint("voters of group 1 on ", want), func() error {
		for _, n := range c.all {
			g := n.cluster.Group(1)
			if g == nil || !g.Serving() {
				continue
			}
			placed := n.cluster.Map().Group(1)
			if placed == nil {
				return errors.New("no map has come yet")
			}
			if len(placed.Replicas) != len(want) || len(g.Servers()) != len(want) {
				return fmt.Errorf("the map has %v, the group %v", placed.Replicas, g.Servers())
			}
			for _, node := range want {
				if r := placed.On(node); r == nil || !r.Voter {
					return fmt.Errorf("the map has %v", placed.Replicas)
				}
			}
			return nil
		}
		return errors.New("nobody leads")
	})
}

// allVote waits until every member of group 0 votes, by n's map.
func (c *nodes) allVote(n *Node) {
	c.t.Helper()
	cluster.Eventually(c.t, "all members of group 0 vote", func() error {
		g := n.cluster.Map().Group(0)
		if g == nil {
			return errors.New("no map has come yet")
		}
		for _, r := range g.Replicas {
			if !r.Voter {
				return fmt.Errorf("%s has no vote", r.ID)
			}
		}
		return nil
	})
}

func (c *nodes) do(n *Node, args ...string) string {
	c.t.Helper()
	var words [][]byte
	for _, a := range args {
		words = append(words, []byte(a))
	}
	var reply kv.Reply
	cluster.Eventually(c.t, fmt.Sprintf("%v by %s", args, n.ID()), func() error {
		ctx, cancel := context.WithTimeout(c.t.Context(), cluster.Patience)
		defer cancel()
		if reply = n.Do(ctx, words...); reply.Kind == kv.Error {
			return errors.New(string(reply.Str)) // the group may have no leader yet; all commands here may be repeated
		}
		return nil
	})
	return string(reply.Str)
}

// Nodes join one after the other and get replicas without a command. A replica
// that the map takes away from the leader's node goes only when others have all it
// has, and its files go with it; and any node finds the group all the same.
func TestNodesJoinAndReplicasMove(t *testing.T) { inVirtualTime(t, testNodesJoinAndReplicasMove) }

func testNodesJoinAndReplicasMove(t *testing.T) {
	c := newNodes(t)
	n1 := c.open(1, t.TempDir())
	c.do(n1, "SET", "a", "1")
	c.change(n1, controller.SetBalance(false)) // or it would add groups, and even replicas out
	n2 := c.open(2, t.TempDir())
	c.open(3, t.TempDir())
	c.voters("n1", "n2", "n3")
	n4 := c.open(4, t.TempDir())
	if g := n4.cluster.Group(1); g != nil {
		t.Error("n4 has a replica that nobody needs")
	}
	if got := c.do(n4, "GET", "a"); got != "1" {
		t.Errorf("a by way of n4 is %q", got)
	}

	for _, to := range []string{"n3", "n1"} { // wherever the order is given
		cluster.Eventually(t, to+" leading group 1", func() error {
			if _, err := n4.control.Execute(t.Context(), n4.cluster.Map().Epoch, plan.Action{Kind: plan.TransferLeader, Group: 1, Node: to}); err != nil {
				return err
			}
			if !c.all[to].cluster.Group(1).Serving() {
				return errors.New("it does not yet")
			}
			return nil
		})
	}
	if err := n4.cluster.TransferLeader(t.Context(), view.TransferRequest{Group: 1, Node: "n4"}); err == nil {
		t.Error("n4 is to lead a group that it has no replica of")
	}

	old := n1.cluster.Group(1)
	c.change(n2, controller.Drain("n1"))
	c.voters("n2", "n3", "n4")
	cluster.Eventually(t, "no replica on n1", func() error {
		if n1.cluster.Group(1) != nil {
			return errors.New("it is open")
		}
		if _, err := os.Stat(n1.folder.Group(1)); !os.IsNotExist(err) {
			return fmt.Errorf("its folder is there (%v)", err)
		}
		return nil
	})
	if left := seriesOf(t, n1, "1"); len(left) > 0 {
		t.Errorf("n1 goes on showing metrics of the group: %v", left)
	}
	c.do(n1, "SET", "a", "2")
	cluster.Eventually(t, "a redirect from n1", func() error {
		route := n1.routes.Route(shard.Slot([]byte("a")))
		if route.Group != nil || route.Leader || route.LeaderAddr == nil {
			return fmt.Errorf("%+v", route)
		}
		if leader := n1.cluster.LeaderOf(1); leader == "" || route.LeaderAddr() != n1.cluster.RedisOf(leader) {
			return fmt.Errorf("%q leads, clients are sent to %q", leader, route.LeaderAddr())
		}
		return nil
	})
	if m, err := n1.Map(1); err != nil || len(m.Nodes) != 1 {
		t.Errorf("the first map: %+v, %v", m, err)
	}

	// The replica comes back, under another id.
	c.change(n1, controller.Undrain("n1"))
	c.change(n1, controller.Drain("n2"))
	c.voters("n1", "n3", "n4")
	if g := n1.cluster.Group(1); g == nil || g.Replica() == old.Replica() {
		t.Errorf("n1 has %v again, it was %s", g, old.Replica())
	}
	if got := c.do(n1, "GET", "a"); got != "2" {
		t.Errorf("a is %q", got)
	}
}

// seriesOf returns the names of the metrics that a node shows of a group.
func seriesOf(t *testing.T, n *Node, group string) (names []string) {
	t.Helper()
	families, err := n.metrics.Gatherer().Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		for _, series := range family.GetMetric() {
			for _, label := range series.GetLabel() {
				if label.GetName() == "group" && label.GetValue() == group {
					names = append(names, family.GetName())
				}
			}
		}
	}
	return names
}

// Who joins at the very moment that the first node begins to lead does not come before
// it in the map: the replica that the node began with would be one too many there.
func TestJoinBeforeTheFounder(t *testing.T) {
	for range 4 { // it takes some luck to come between
		t.Run("try", func(t *testing.T) { inVirtualTime(t, joinBeforeTheFounder) })
	}
}

func joinBeforeTheFounder(t *testing.T) {
	c := newNodes(t)
	n := c.start(1, t.TempDir())
	began := string(n.cluster.Group(shard.Controller).Replica())
	joiner := shard.Node{ID: "n2", Redis: c.addr(0, 2), HTTP: c.addr(1, 2), Peer: c.addr(2, 2), Incarnation: "x"}
	var asking sync.WaitGroup
	for range 16 {
		asking.Go(func() {
			deadline := time.Now().Add(cluster.Patience)
			for {
				_, err := n.member.Admit(t.Context(), join.Request{Node: joiner})
				if err == nil {
					return
				}
				if time.Now().After(deadline) {
					t.Error(err)
					return
				}
				time.Sleep(time.Millisecond)
			}
		})
	}
	asking.Wait()
	if t.Failed() {
		t.FailNow()
	}
	controllers := n.cluster.Map().Group(shard.Controller)
	if controllers == nil {
		t.Fatal("the node has lost its map")
	}
	replicas := controllers.Replicas
	at := slices.IndexFunc(replicas, func(r shard.Replica) bool { return r.Node == "n1" })
	if at < 0 || replicas[at].ID != began || len(replicas) != 2 {
		t.Fatalf("the node began with replica %s, the map has %v", began, replicas)
	}
}

// A node cannot take the name of one that runs, and says so.
func TestTwinIsRefused(t *testing.T) { inVirtualTime(t, testTwinIsRefused) }

func testTwinIsRefused(t *testing.T) {
	c := newNodes(t)
	c.open(1, t.TempDir())
	c.open(2, t.TempDir())
	config := c.config(3, t.TempDir())
	config.ID = "n2"
	twin, err := Open(config)
	if err != nil {
		t.Fatal(err)
	}
	defer twin.Close()
	cluster.Eventually(t, "a refusal", func() error {
		if _, err := twin.member.AskPlace(t.Context()); err == nil || !strings.Contains(err.Error(), "a node with id n2 is running at "+c.addr(2, 2)) {
			return fmt.Errorf("it is told: %v", err)
		}
		return nil
	})
	cluster.Eventually(t, "the reason in readiness", func() error {
		if err := twin.Ready(t.Context()); err == nil || !strings.Contains(err.Error(), "a node with id n2 is running at ") {
			return fmt.Errorf("Ready says %v", err)
		}
		return nil
	})
	if c.all["n1"].cluster.Map().Node("n2").Peer != c.addr(2, 2) {
		t.Error("the map has the twin")
	}
}

// A node that cannot start says why, however early that is.
func TestRefusedStart(t *testing.T) {
	for says, config := range map[string]Config{
		"say --bootstrap": {ID: "n1"},
		"log level":       {ID: "n1", Bootstrap: true, Reloadable: Reloadable{LogLevel: "loud"}},
	} {
		config.Dir = t.TempDir()
		if n, err := Open(config); err == nil || n != nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, want one that says %q", err, says)
		}
	}
}

// A request that a node has taken gets its answer although the node ends meanwhile;
// who follows the events does not hold it up.
func TestCloseAnswersRequests(t *testing.T) { inVirtualTime(t, testCloseAnswersRequests) }

func testCloseAnswersRequests(t *testing.T) {
	c := newNodes(t)
	n := c.open(1, t.TempDir())
	follow, err := httpClient.Get("http://" + c.addr(1, 1) + "/v1/events")
	if err != nil {
		t.Fatal(err)
	}
	defer follow.Body.Close()
	conn, err := nettest.Memory.Dial(t.Context(), c.addr(1, 1))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	// The answer "100 Continue" tells that the handler reads the value.
	fmt.Fprint(conn, "PUT /v1/kv/a HTTP/1.1\r\nHost: n1\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n")
	in := bufio.NewReader(conn)
	if resp, err := http.ReadResponse(in, nil); err != nil || resp.StatusCode != http.StatusContinue {
		t.Fatalf("%v, %v", resp, err)
	}
	closed := make(chan error, 1)
	go func() { closed <- n.Close() }()
	cluster.Eventually(t, "no new connections", func() error {
		other, err := nettest.Memory.Dial(t.Context(), c.addr(1, 1))
		if err != nil {
			return nil
		}
		other.Close()
		return errors.New("it still listens")
	})
	fmt.Fprint(conn, "ok")
	if _, err := http.ReadResponse(in, nil); err != nil {
		t.Errorf("no answer: %v", err)
	}
	if _, err := io.Copy(io.Discard, follow.Body); err != nil {
		t.Errorf("the stream of events was cut off: %v", err)
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
}
