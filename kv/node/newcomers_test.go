package node

import (
	"errors"
	"slices"
	"testing"
	"time"

	"raftkv/kv/cluster/reports"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// A node that has just joined is not called silent for longer than it is known.
func TestNewcomerIsNotSilent(t *testing.T) { inVirtualTime(t, testNewcomerIsNotSilent) }

func testNewcomerIsNotSilent(t *testing.T) {
	c := newNodes(t)
	n := c.open(1, t.TempDir())
	cluster.Eventually(t, "a leader that has had time to hear of all", func() error {
		if n.board.Age() < reports.AliveFor {
			return errors.New("it has just begun")
		}
		return nil
	})
	joined := time.Now()
	c.change(n, controller.PutNode(shard.Node{ID: "n2", Redis: c.addr(0, 2), HTTP: c.addr(1, 2), Peer: c.addr(2, 2), Incarnation: "x"}))
	in := n.control.PlanInput(n.cluster.Group(shard.Controller))
	if is, known := in.Nodes["n2"]; known && is.Silent > time.Since(joined) {
		t.Errorf("to the planner it was silent for %v when it had just joined", is.Silent)
	}
	cluster.Eventually(t, "n2 called silent, which never answers", func() error {
		now, _ := n.board.Read()
		if !slices.Contains(now.Dead, "n2") {
			return errors.New("it is not")
		}
		return nil
	})
	if after := time.Since(joined); after < reports.AliveFor {
		t.Errorf("it was called silent %v after it had joined", after)
	}
}

// A node whose vote in group 0 was taken goes on living: it is not called silent before it has got
// a replica without one.
func TestNodeWithoutAVoteIsNotSilent(t *testing.T) {
	inVirtualTime(t, testNodeWithoutAVoteIsNotSilent)
}

func testNodeWithoutAVoteIsNotSilent(t *testing.T) {
	c := newNodes(t)
	n1 := c.open(1, t.TempDir())
	c.open(2, t.TempDir())
	c.allVote(n1)
	silent := silentWithoutItsVote(c, n1)
	if len(silent) > 0 {
		t.Errorf("reported as silent: %q", silent)
	}
}

// silentWithoutItsVote takes n2's vote, waits until it has another replica, and returns who was called
// silent meanwhile.
func silentWithoutItsVote(c *nodes, n1 *Node) (told []string) {
	c.t.Helper()
	cluster.Eventually(c.t, "a leader that has had time to hear of all", func() error {
		if !n1.cluster.Group(shard.Controller).Serving() || n1.board.Age() < reports.AliveFor {
			return errors.New("it has just begun")
		}
		return nil
	})
	had, before := n1.cluster.Map().Group(shard.Controller).On("n2").ID, n1.EventsEnd()
	c.change(n1, controller.RemoveReplica(shard.Controller, had))
	cluster.Eventually(c.t, "another replica on n2", func() error {
		if r := n1.cluster.Map().Group(shard.Controller).On("n2"); r == nil || r.ID == had {
			return errors.New("there is none")
		}
		return nil
	})
	events, _ := n1.Events(before)
	for _, e := range events {
		if e.Kind == wire.EventSilent {
			told = append(told, e.String())
		}
	}
	return told
}
