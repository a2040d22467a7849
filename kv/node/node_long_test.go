//go:build long

package node

import (
	"cmp"
	"errors"
	"fmt"
	"testing"
	"time"

	"raftkv/kv/cluster/balancer/plan"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/join"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// A node whose replica was replaced while it was away finds that out, deletes what
// it has, and goes on with the successor; the controller's group included.
func TestReplacedWhileAway(t *testing.T) { inVirtualTime(t, testReplacedWhileAway) }

func testReplacedWhileAway(t *testing.T) {
	c := newNodes(t)
	n1 := c.open(1, t.TempDir())
	c.open(2, t.TempDir())
	dir := t.TempDir()
	n3 := c.open(3, dir)
	c.voters("n1", "n2", "n3")
	c.do(n1, "SET", "a", "1")
	before := []string{string(n3.cluster.Group(0).Replica()), string(n3.cluster.Group(1).Replica())}
	if err := n3.Close(); err != nil {
		t.Fatal(err)
	}
	delete(c.all, "n3")
	for group, id := range before {
		c.change(n1, controller.ReplaceReplica(uint32(group), id))
	}
	c.do(n1, "SET", "a", "2")
	n3 = c.open(3, dir)
	c.voters("n1", "n2", "n3")
	cluster.Eventually(t, "the successors", func() error {
		m := n1.cluster.Map()
		for group, id := range before {
			g, r := n3.cluster.Group(uint32(group)), m.Group(uint32(group)).On("n3")
			if g == nil || r == nil || r.ID == id || string(g.Replica()) != r.ID || !r.Voter {
				return fmt.Errorf("group %d had %s, the map has %+v; does the node have one: %t", group, id, r, g != nil)
			}
		}
		return nil
	})
	if got := c.do(n3, "GET", "a"); got != "2" {
		t.Errorf("a is %q", got)
	}
}

// A node goes on with its replica of the controller's group for as long as that is a
// member, whatever the map says; and it is not removed while the quorum needs it, though
// the leader does not know yet that another one is gone.
func TestReplicaStaysWhileItIsAMember(t *testing.T) {
	inVirtualTime(t, testReplicaStaysWhileItIsAMember)
}

func testReplicaStaysWhileItIsAMember(t *testing.T) {
	c := newNodes(t)
	n1 := c.open(1, t.TempDir())
	dir := t.TempDir()
	n2 := c.open(2, dir)
	n3 := c.open(3, t.TempDir())
	c.voters("n1", "n2", "n3")
	c.allVote(n1)
	had := string(n3.cluster.Group(0).Replica())
	delete(c.all, "n2")
	if err := n2.Close(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Millisecond) // in virtual time its last answer could otherwise pass for one to a later question
	c.change(n1, controller.ReplaceReplica(0, had))
	var got join.Place
	cluster.Eventually(t, "the place of n3", func() (err error) {
		got, err = n3.member.AskPlace(t.Context())
		return err
	})
	if got.Replica != had {
		t.Errorf("n3 is to go on with replica %s of group 0, but %s is a member still", got.Replica, had)
	}
	c.open(2, dir)
	cluster.Eventually(t, "the successor", func() error {
		g, r := n3.cluster.Group(0), n1.cluster.Map().Group(0).On("n3")
		if g == nil || r == nil || r.ID == had || string(g.Replica()) != r.ID || !r.Voter {
			return fmt.Errorf("n3 had %s, the map has %+v; does the node have one: %t", had, r, g != nil)
		}
		return nil
	})
}

// A node that ends, and cannot close a replica since its disk hangs, leads no other group
// any more.
func TestHungReplicaKeepsNoOtherLeading(t *testing.T) {
	c := newNodesOnTCP(t)
	c.edit = func(config *Config) { config.Faults, config.HangTimeout = true, 5*time.Second }
	n1 := c.open(1, t.TempDir())
	c.edit = func(config *Config) { config.Faults = true } // a busy disk is to end no other
	n2 := c.open(2, t.TempDir())
	n3 := c.open(3, t.TempDir())
	c.voters("n1", "n2", "n3")
	c.change(n1, controller.SetBalance(false))
	cluster.Eventually(t, "n1 leading group 1", func() error {
		if n1.cluster.Group(1).Serving() {
			return nil
		}
		_, err := n2.control.Execute(t.Context(), n2.cluster.Map().Epoch, plan.Action{Kind: plan.TransferLeader, Group: 1, Node: "n1"})
		return cmp.Or(err, errors.New("not yet"))
	})

	if _, err := n1.faults.Fault(t.Context(), "hang-fsync n1", false); err != nil {
		t.Fatal(err)
	}
	cluster.Eventually(t, "the failure of n1", func() error {
		n2.cluster.ChangeMap(t.Context(), controller.SetBalance(true)) // something to write
		if n1.Failure() == nil {
			return errors.New("it goes on")
		}
		return nil
	})
	closed := make(chan struct{})
	go func() {
		n1.Close()
		close(closed)
	}()
	cluster.Eventually(t, "another leader of group 1", func() error {
		if n2.cluster.Group(1).Serving() || n3.cluster.Group(1).Serving() {
			return nil
		}
		return errors.New("nobody leads")
	})
	n1.faults.Serve(calls.Heal, nil)
	<-closed
	delete(c.all, "n1") // it could not be closed in order
}
