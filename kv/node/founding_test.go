package node

import (
	"fmt"
	"log/slog"
	"testing"

	"raftkv/kv/cluster/datadir"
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
