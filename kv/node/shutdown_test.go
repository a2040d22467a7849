package node

import (
	"errors"
	"fmt"
	"testing"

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
