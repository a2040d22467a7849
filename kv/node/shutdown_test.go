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
	dir := t.TempDir()
	first := c.open(1, dir)
	c.open(2, t.TempDir())
	witness := c.open(3, t.TempDir())
	c.allVote(first)
	cluster.Eventually(t, "n3 knows that n1 was stopped", func() error {
		c.stop(first)
		if how := endedOf(t, witness, "n1"); how == wire.CleanExit {
			return nil
		}
		first = c.open(1, dir) // a busy machine may take longer than a node that ends waits to be heard
		return errors.New("it was not heard")
	})
}

// A write that cannot commit must not use up the time of a shutdown, of which the clients' redirection has taken half.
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
	c.stop(first)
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
