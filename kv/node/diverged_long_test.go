//go:build long

package node

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"raftkv/kv/replication/group"
	"raftkv/kv/wire"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// Folders that were copied one after the other while the cluster went on come back with one
// that is ahead. Its replicas notice, and begin anew.
func TestFoldersOfDifferentTimes(t *testing.T) { inVirtualTime(t, testFoldersOfDifferentTimes) }

func testFoldersOfDifferentTimes(t *testing.T) {
	c := newNodes(t)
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

	dirs = append(early, dirs[2])
	restored := time.Now()
	n1, n2 = c.start(1, dirs[0]), c.start(2, dirs[1])
	c.do(n1, "SET", "b", "2")
	n3 = c.start(3, dirs[2])
	var elected bool
	cluster.Eventually(t, "a replica that has diverged", func() error {
		if elected = len(n1.closedCopies())+len(n2.closedCopies()) > 0; elected {
			return nil
		}
		return haveKeys(2, n1, n2, n3)
	})
	if elected { // n3's higher term has ended the leader's before any entry was compared; the manual's way out follows
		time.Sleep(5 * time.Second)
		c.stop(n3)
		c.stop(n2)
		c.stop(n1)
		n1, n2 = c.start(1, dirs[0]), c.start(2, dirs[1])
		c.do(n1, "SET", "b", "2")
		n3 = c.start(3, dirs[2])
	}
	cluster.Eventually(t, "the same state everywhere", func() error { return haveKeys(2, n1, n2, n3) })
	if n3.cluster.Group(1).Replica() == had.Replica() {
		t.Error("the replica that was ahead goes on")
	}
	for _, dir := range dirs {
		for _, e := range lines(t, dir) {
			if e.Msg == "the replica is open" && e.Time.After(restored) && e.Attrs["replica"] != string(n3.cluster.Group(1).Replica()) {
				t.Fatalf("replica %v was opened again after it had diverged, so that it could be elected", e.Attrs["replica"])
			}
		}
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

// haveKeys fails unless group 1 has the same state, of so many keys, on all nodes.
func haveKeys(keys int, nodes ...*Node) error {
	var first wire.GroupDigest
	for _, n := range nodes {
		g := n.cluster.Group(1)
		if g == nil {
			return errors.New(n.ID() + " has no replica")
		}
		d, err := g.State().Digest()
		if err != nil {
			return err
		}
		if first.Sum == "" {
			first = d
		}
		if d.Sum != first.Sum || int(d.Keys) != keys {
			return fmt.Errorf("%s has %+v, the first %+v", n.ID(), d, first)
		}
	}
	return nil
}
