package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/view"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

// A node whose faults are not enabled cannot be broken, by whatever way.
func TestFaultsMustBeEnabled(t *testing.T) { inVirtualTime(t, testFaultsMustBeEnabled) }

func testFaultsMustBeEnabled(t *testing.T) {
	c := newNodes(t)
	n := c.open(1, t.TempDir())
	refusedBy := func(what string, err error) {
		t.Helper()
		if reply, ok := err.(kv.ReplyError); !ok || reply.Code() != "ERR" || !strings.Contains(err.Error(), "--enable-faults") {
			t.Errorf("%s: %v", what, err)
		}
	}
	ctx := t.Context()
	_, err := n.faults.Fault(ctx, "drop 1%", false)
	refusedBy("an order", err)
	_, err = n.faults.Heal(ctx, "")
	refusedBy("heal", err)
	_, err = n.faults.Faults(ctx)
	refusedBy("a list", err)
	_, err = n.faults.Order(ctx, []string{"drop", "1%"})
	refusedBy("RAFTKV.FAULT", err)
	_, err = n.cluster.Transport.Control(ctx, n.config.Peer, calls.Fault, []byte(`{"id":"a","fault":"drop 1%"}`))
	refusedBy("a call of another node", err)
	if n.transportOptions().Wrap != nil || n.diskFaults(1) != nil {
		t.Error("faults stand around what is not to be broken")
	}
	if s := n.Status(ctx); s.Faults == nil || len(s.Faults) != 0 {
		t.Errorf("the status has %+v", s.Faults)
	}
}

func TestFaultOrders(t *testing.T) { inVirtualTime(t, testFaultOrders) }

func testFaultOrders(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.Faults, config.ReplayBudget = true, -1 } // a slow machine would take a snapshot
	n := c.open(1, t.TempDir())
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for line, says := range map[string]string{
		"explode":                   "unknown fault",
		"cut n1 n2":                 "unknown node \"n2\"",
		"kill n1":                   "raftkv fault kill n1",
		"flip-log n1 9":             "no replica of that group",
		"flip-snapshot n1":          "no snapshot yet",
		"rule order":                "choose from stale-reads, no-barrier, ack-before-commit",
		"rule vote-twice":           "raftkv up --unsafe vote-twice",
		"drop 1% breaking no-fsync": "cannot be broken temporarily",
	} {
		if st, err := n.faults.Fault(ctx, line, false); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %+v, %v", line, st, err)
		}
	}
	if _, err := n.faults.Fault(ctx, "drop 1%", true); err == nil {
		t.Error("a fault is noted that nobody but the nodes can carry out")
	}
	st, err := n.faults.Fault(ctx, "clock n1 +1h for 1h", false)
	if err != nil || st.ID == "" || st.UntilMS-st.StartedMS != time.Hour.Milliseconds() || fmt.Sprint(st.Nodes) != "[n1]" {
		t.Fatalf("%+v, %v", st, err)
	}
	if d := time.Until(n.now()); d < 59*time.Minute {
		t.Errorf("the clock is off by %v", d)
	}
	if noted, err := n.faults.Fault(ctx, "kill n1", true); err != nil || len(n.Status(ctx).Faults) != 2 {
		t.Errorf("noted: %+v, %v", noted, err)
	}
	if healed, err := n.faults.Heal(ctx, st.ID); err != nil || len(healed) != 1 {
		t.Errorf("healed %q, %v", healed, err)
	}
	if _, err := n.faults.Heal(ctx, st.ID); err == nil {
		t.Error("what is over was healed")
	}
	r := n.faults
	for line, says := range map[string]string{"FLIP-LOG n1 0": "no other node that answers has the data of group 0", "FLIP-LOG n1 9 FORCE": "no replica of that group"} {
		if lines, err := r.Order(ctx, strings.Fields(line)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("RAFTKV.FAULT %s: %q, %v", line, lines, err)
		}
	}
	for _, step := range []struct{ words, says string }{
		{"LIST", "kill n1"}, {"HEAL", "[kill n1]"}, {"List", "[]"}, {"DROP 1% FOR 1m SEED 3", "drop 1% for 1m seed 3"}, {"heal", "drop"},
	} {
		if lines, err := r.Order(ctx, strings.Fields(step.words)); err != nil || !strings.Contains(fmt.Sprint(lines), step.says) {
			t.Errorf("RAFTKV.FAULT %s: %q, %v", step.words, lines, err)
		}
	}
}

// A node that has just started has no map of the cluster yet, only addresses of peers.
// Whoever asks it to heal means all nodes.
func TestNodeWithoutMapHealsAll(t *testing.T) { inVirtualTime(t, testNodeWithoutMapHealsAll) }

func testNodeWithoutMapHealsAll(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.Faults = true }
	n1, n2 := c.open(1, t.TempDir()), c.open(2, t.TempDir())
	cluster.Eventually(t, "two voters of group 0", func() error {
		if m := n1.cluster.Map().Group(shard.Controller); len(m.Replicas) != 2 || !m.Replicas[1].Voter {
			return fmt.Errorf("there are %+v", m.Replicas)
		}
		return nil
	})
	if err := n2.Close(); err != nil { // nobody can record another node from now on
		t.Fatal(err)
	}
	delete(c.all, n2.ID())
	if _, err := n1.faults.Fault(t.Context(), "drop 1%", false); err != nil {
		t.Fatal(err)
	}
	n3 := c.start(3, t.TempDir())
	cluster.Eventually(t, "a fault that is known to the new node", func() error {
		if len(n3.faults.Active()) == 0 {
			return errors.New("there is none")
		}
		return nil
	})
	if _, err := n3.faults.Fault(t.Context(), "drop 2%", false); err == nil || !strings.Contains(err.Error(), "try again") {
		t.Errorf("a fault by a node that does not know the cluster: %v", err)
	}
	if healed, err := n3.faults.Heal(t.Context(), ""); err != nil || len(healed) != 1 {
		t.Errorf("healed %q, %v", healed, err)
	}
	if left := append(n1.faults.Active(), n3.faults.Active()...); len(left) != 0 {
		t.Errorf("there are still %+v", left)
	}
}

// A follower that answers no more is handed nothing, long before it counts as dead:
// the group would stand still until raft gives up waiting for it.
func TestSilentFollowerIsHandedNothing(t *testing.T) {
	inVirtualTime(t, testSilentFollowerIsHandedNothing)
}

func testSilentFollowerIsHandedNothing(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.Faults = true }
	for i := range 3 {
		c.open(i+1, t.TempDir())
	}
	c.voters("n1", "n2", "n3")
	cluster.Eventually(t, "a refusal of who is silent", func() error {
		for id, leader := range c.all {
			g := leader.cluster.Group(1)
			if g == nil || !g.Serving() {
				continue
			}
			victim := "n1"
			if id == victim {
				victim = "n2"
			}
			fault, err := leader.faults.Fault(t.Context(), "isolate "+victim, false)
			if err != nil {
				return err
			}
			defer leader.faults.Heal(t.Context(), fault.ID)
			replica := leader.cluster.Map().Group(1).On(victim).ID
			term := g.Term()
			cluster.Eventually(t, "silence", func() error {
				if g.Term() == term && time.Since(g.Heard(replica)) < 2*group.Timings["local"].Heartbeat {
					return errors.New("it was heard of a moment ago")
				}
				return nil
			})
			err = leader.cluster.TransferLocalLeader(view.TransferRequest{Group: 1, Node: victim})
			switch {
			case g.Term() != term:
				t.Errorf("%s no longer leads in term %d: %v", id, term, err)
			case err == nil || !strings.Contains(err.Error(), "has not answered for"):
				t.Errorf("%s is handed the group: %v", victim, err)
			}
			return nil
		}
		return errors.New("nobody leads")
	})
}

func TestLeaderIsGuardedLikeItsNode(t *testing.T) { inVirtualTime(t, testLeaderIsGuardedLikeItsNode) }

func testLeaderIsGuardedLikeItsNode(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.Faults = true }
	n := c.open(1, t.TempDir())
	for _, line := range []string{"flip-log n1 1", "flip-log leader 1"} {
		if err := n.faults.MayLose(t.Context(), line); err == nil {
			t.Errorf("%s may destroy the only copy", line)
		}
	}
}
