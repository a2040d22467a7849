package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/nettest"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// The others know of a node that was stopped that it did not die, also if it led the controller's
// group, whose leader hears such things.
func TestCleanShutdownIsAnnounced(t *testing.T) { inVirtualTime(t, testCleanShutdownIsAnnounced) }

func testCleanShutdownIsAnnounced(t *testing.T) {
	c := newNodes(t)
	first := c.open(1, t.TempDir())
	c.open(2, t.TempDir())
	witness := c.open(3, t.TempDir())
	c.allVote(first)
	c.stop(first)
	time.Sleep(2 * retryInterval) // n1 has told only the new controller, whose bulletin must still reach n3
	if how := endedOf(t, witness, "n1"); how != wire.CleanExit {
		t.Errorf("n3 says that n1 ended with %q", how)
	}
}

// The clients' redirection takes half of the time of a shutdown. The rest must suffice for a slow background loop, a write that
// cannot commit and an HTTP request that does not end, all together.
func TestShutdownWithoutQuorum(t *testing.T) { inVirtualTime(t, testShutdownWithoutQuorum) }

func testShutdownWithoutQuorum(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.Standalone, config.Faults = nettest.Memory.FreeAddr(), true }
	first := c.open(1, t.TempDir())
	c.open(2, t.TempDir())
	c.open(3, t.TempDir())
	c.voters("n1", "n2", "n3")
	conn, _ := c.pipeline("n1", []string{"PING"})
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		for err := error(nil); err == nil; time.Sleep(10 * time.Millisecond) {
			_, err = conn.Do("SET", "k", "v")
		}
	})
	running.Go(func() {
		time.Sleep(drainTimeout - 50*time.Millisecond)
		order, _ := json.Marshal(faultinject.Order{ID: "f1", Fault: "isolate n1"})
		if _, err := first.FaultInjector().Serve(calls.Fault, order); err != nil {
			t.Error(err)
		}
	})
	first.loops.Go(func() { // as one that waits for a peer
		<-first.ctx.Done()
		time.Sleep(commandGrace - 100*time.Millisecond)
	})
	upload, err := nettest.Memory.Dial(t.Context(), c.addr(1, 1))
	if err != nil {
		t.Fatal(err)
	}
	defer upload.Close()
	fmt.Fprint(upload, "PUT /v1/kv/a HTTP/1.1\r\nHost: n1\r\nContent-Length: 2\r\n\r\n")
	c.stop(first)
	time.Sleep(time.Second) // after a body that it could not read, a goroutine of net/http sleeps for half of that
}

// A command that cannot end delays the shutdown of a failed node. The others must take over all its groups meanwhile.
func TestFailedNodeStopsLeading(t *testing.T) { inVirtualTime(t, testFailedNodeStopsLeading) }

func testFailedNodeStopsLeading(t *testing.T) {
	c := startCluster(t, 3, 2, 3, withStandalone)
	c.lead("n2", 1)
	c.lead("n2", 2)
	c.writesResume("n2")
	c.fault("discard entries from n2 group 2")
	var running sync.WaitGroup
	running.Go(func() { _ = c.try("n2", "SET", "a", "1") }) // of group 2
	time.Sleep(10 * time.Millisecond)
	c.fault("fail-fsync n2")
	running.Go(func() { _ = c.try("n2", "SET", "b", "1") })
	failed := c.all["n2"]
	cluster.Eventually(t, "n2 fails", func() error {
		if failed.Failure() == nil {
			return errors.New("it works")
		}
		return nil
	})
	running.Go(func() { _ = failed.Close() }) // it reports the failure
	time.Sleep(commandGrace * 3 / 4)
	for _, id := range []uint32{1, 2} {
		if !c.all["n1"].cluster.Group(id).Serving() && !c.all["n3"].cluster.Group(id).Serving() {
			t.Errorf("group %d has no new leader", id)
		}
	}
	running.Wait()
	delete(c.all, "n2")
	time.Sleep(closeTimeout) // Close may have given up before the node has stopped
}

// endedOf waits until a node misses another one, and returns what it says of it.
func endedOf(t *testing.T, n *Node, id string) (how wire.ExitKind) {
	t.Helper()
	cluster.Eventually(t, n.ID()+" misses "+id, func() error {
		status := n.Status(t.Context())
		if s := status.Node(id); s != nil && s.State == wire.NodeUnreachable && s.Ended != "" {
			how = s.Ended
			return nil
		}
		return fmt.Errorf("%s is there", id)
	})
	return how
}
