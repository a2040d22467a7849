package node

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/datadir"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// A founder that ends between making its folder and raft's first entry founds the group
// when it starts again: nobody else would.
func TestFoundingGoesOnAfterACrash(t *testing.T) { inVirtualTime(t, testFoundingGoesOnAfterACrash) }

func testFoundingGoesOnAfterACrash(t *testing.T) {
	c := newNodes(t)
	n1 := c.open(1, t.TempDir())
	id := string(n1.cluster.Group(1).Replica())
	c.stop(n1)

	// The same cluster begins anew and crashes there.
	dir := t.TempDir()
	if err := datadir.WriteReplica(fmt.Sprint(dir, "/groups/1"), datadir.ReplicaFile{Replica: id}); err != nil {
		t.Fatal(err)
	}
	n1 = c.start(1, dir)
	cluster.Eventually(t, "group 1", func() error {
		if g := n1.cluster.Map().Group(1); g == nil || !g.Founded {
			return fmt.Errorf("the map has it as %+v", g)
		}
		return nil
	})
	if got := string(n1.cluster.Group(1).Replica()); got != id {
		t.Errorf("the folder was %s's, and %s was founded", id, got)
	}
	c.do(n1, "SET", "a", "1")
}

// Only the replica with which the cluster begins founds group 0, even if node.json still says that
// the node may: a later one would found a second, empty group.
func TestReplacedReplicaFoundsNoSecondController(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	n := &Node{config: Config{ID: "n1"}, folder: datadir.New(t.TempDir(), &datadir.Identity{Bootstrap: true}, log)}
	if got := n.controllerFounders("n1.1"); len(got) != 1 || got[0].ID != "n1.1" {
		t.Errorf("the first replica begins with %v", got)
	}
	if got := n.controllerFounders("n1.7"); got != nil {
		t.Errorf("its successor founds the group again, with %v", got)
	}
}

// Raft takes entries of equal index and term for equal, so it would not notice founders with different members.
func TestLateFounderHasTheSameMembers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 5, 1, 3)
		n1, dir3, dir4 := c.all["n1"], c.all["n3"].config.Dir, c.all["n4"].config.Dir
		members := func(n *Node) (servers []raft.Server) {
			cluster.Eventually(t, "the replica of "+n.config.ID, func() error {
				g := n.cluster.Group(2)
				if g == nil {
					return errors.New("it is not open")
				}
				servers = g.Servers()
				return nil
			})
			return servers
		}
		c.change(n1, controller.SetBalance(false))
		c.stop(c.all["n3"])
		c.stop(c.all["n4"])
		c.change(n1, controller.AddGroup([]string{"n2", "n3", "n4"}))
		want := members(c.all["n2"])
		c.change(n1, controller.ReplaceReplica(2, string(want[1].ID)))
		if got := members(c.start(3, dir3)); len(got) > 0 {
			t.Errorf("a replica that replaces a founder begins with %v", got)
		}
		dir2 := c.all["n2"].config.Dir
		c.stop(c.all["n2"]) // no leader changes the members yet
		if got := members(c.start(4, dir4)); !slices.Equal(got, want) {
			t.Errorf("n4 begins with %v, and n2 with %v", got, want)
		}
		c.start(2, dir2)
		c.waitForMembers(2, "n2")
	})
}

// Its remaining founder would otherwise never be ready.
func TestGroupWithoutAQuorumOfFoundersIsRemoved(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 4, 1, 3)
		n1 := c.all["n1"]
		c.change(n1, controller.SetBalance(false))
		c.stop(c.all["n4"])
		c.change(n1, controller.AddGroup([]string{"n3", "n4"}))
		time.Sleep(3 * time.Second)
		if n1.cluster.Map().Group(2) == nil {
			t.Fatal("the group is removed although n4 may return")
		}
		c.start(4, t.TempDir())
		cluster.Eventually(t, "the removal of group 2", func() error {
			if n1.cluster.Map().Group(2) != nil || c.all["n3"].cluster.Group(2) != nil {
				return errors.New("it exists")
			}
			return nil
		})
	})
}
