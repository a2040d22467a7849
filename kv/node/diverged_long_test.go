//go:build long

package node

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"raftkv/kv/replication/group"
	"raftkv/kv/wire"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// Folders that were copied one after the other while the cluster went on come back with one
// that is ahead. Its replicas notice, and begin anew.
//
// It is not parallel to other tests: missed heartbeats would let the node that is ahead win elections.
func TestFoldersOfDifferentTimes(t *testing.T) {
	c := newNodes(t)
	c.tcp, c.base = true, cluster.FreePorts(t, 3*mostNodes)
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	n1 := c.open(1, dirs[0])
	c.change(n1, controller.SetBalance(false))
	n2, n3 := c.open(2, dirs[1]), c.open(3, dirs[2])
	c.voters("n1", "n2", "n3")
	c.allVote(n1)
	c.do(n1, "SET", "a", "1")
	c.stop(n3)
	c.stop(n2)
	c.stop(n1)
	var early []string
	for _, dir := range dirs[:2] {
		early = append(early, copyOf(t, dir))
	}
	n1, n2, n3 = c.start(1, dirs[0]), c.start(2, dirs[1]), c.start(3, dirs[2])
	c.voters("n1", "n2", "n3")
	for i := range 20 {
		c.do(n1, "SET", fmt.Sprint("forgotten", i), "1")
	}
	var had *group.Group
	cluster.Eventually(t, "n3 has all", func() error {
		if had = n3.cluster.Group(1); had == nil || had.State().Keys() != 21 {
			return errors.New("it has not")
		}
		return nil
	})
	c.stop(n3)
	c.stop(n2)
	c.stop(n1)

	// Should the leader be out of reach just when the node comes that is ahead, then that one is
	// elected: so it is with copies. It must not be the rule.
	for try := 0; ; try++ {
		copies := []string{copyOf(t, early[0]), copyOf(t, early[1]), copyOf(t, dirs[2])}
		n1, n2 = c.start(1, copies[0]), c.start(2, copies[1])
		c.do(n1, "SET", "b", "2")
		n3 = c.start(3, copies[2])
		keys := 0
		cluster.Eventually(t, "the same state everywhere", func() (err error) {
			keys, err = sameKeys(n1, n2, n3)
			return err
		})
		if keys == 2 {
			break
		}
		if try == 5 {
			t.Fatalf("the cluster has %d keys of the node that was ahead", keys)
		}
		c.stop(n3)
		c.stop(n2)
		c.stop(n1)
	}
	if n3.cluster.Group(1).Replica() == had.Replica() {
		t.Error("the replica that was ahead goes on")
	}
}

func copyOf(t *testing.T, dir string) string {
	t.Helper()
	aside := t.TempDir()
	if err := os.CopyFS(aside, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return aside
}

// sameKeys returns how many keys group 1 has, if all nodes have the same.
func sameKeys(nodes ...*Node) (int, error) {
	var first wire.GroupDigest
	for _, n := range nodes {
		g := n.cluster.Group(1)
		if g == nil {
			return 0, errors.New(n.ID() + " has no replica")
		}
		d, err := g.State().Digest()
		if err != nil {
			return 0, err
		}
		if first.Sum == "" {
			first = d
		}
		if d.Sum != first.Sum || d.Keys < 2 {
			return 0, fmt.Errorf("%s has %+v, the first %+v", n.ID(), d, first)
		}
	}
	return int(first.Keys), nil
}
