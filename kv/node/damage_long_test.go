//go:build long

package node

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// A node that starts sees maps of long ago. That nobody else had the data then does not
// make it stop.
func TestLostFolderAndOldMaps(t *testing.T) { inVirtualTime(t, testLostFolderAndOldMaps) }

func testLostFolderAndOldMaps(t *testing.T) {
	c := newNodes(t)
	dir := t.TempDir()
	n1 := c.open(1, dir)
	c.change(n1, controller.SetBalance(false))
	c.open(2, t.TempDir())
	c.open(3, t.TempDir())
	c.voters("n1", "n2", "n3")
	folder, had := n1.folder.Group(1), string(n1.cluster.Group(1).Replica())
	c.stop(n1)
	if err := os.RemoveAll(folder); err != nil {
		t.Fatal(err)
	}
	n1 = c.start(1, dir)
	cluster.Eventually(t, "a new id for the replica on n1", func() error {
		if err := n1.Failure(); err != nil {
			t.Fatal(err)
		}
		if g := n1.cluster.Group(1); g == nil || string(g.Replica()) == had {
			return fmt.Errorf("it is not open, or is %s", had)
		}
		return nil
	})
}

// Damaged files that may be the last copy of a group stay where they are, and what can be
// restored serves again; then the rest is replaced as ever.
func TestLastCopiesStay(t *testing.T) {
	for id := range uint32(2) {
		t.Run(fmt.Sprint("group ", id), func(t *testing.T) {
			c := newNodesOnTCP(t)
			dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
			first := c.open(1, dirs[0])
			c.do(first, "SET", "a", "1")
			all := []*Node{first, c.open(2, dirs[1]), c.open(3, dirs[2])}
			c.voters("n1", "n2", "n3")
			c.allVote(first)
			votes := make([]string, 3)
			for i, n := range all {
				votes[i] = filepath.Join(n.folder.Group(id), "raft.db")
				c.stop(n)
				if err := os.Rename(votes[i], votes[i]+".kept"); err != nil {
					t.Fatal(err)
				}
			}
			for i := range all {
				all[i] = c.start(i+1, dirs[i])
			}
			for i, n := range all {
				cluster.Eventually(t, "a word of the damage", func() error {
					ready, status := n.Ready(t.Context()), n.Status(t.Context())
					if ready == nil || !strings.Contains(ready.Error(), fmt.Sprintf("its copy of group %d is damaged", id)) {
						return fmt.Errorf("it says %w", ready)
					}
					if is := status.Node(n.ID()); !slices.Equal(is.Damaged, []uint32{id}) {
						return fmt.Errorf("damaged are %v", is.Damaged)
					}
					return nil
				})
				if aside, err := filepath.Glob(n.folder.Group(id) + ".damaged-*"); err != nil || len(aside) > 0 {
					t.Errorf("n%d has set its copy aside: %v %v", i+1, aside, err)
				}
			}
			for i, n := range all {
				c.stop(n)
				if i < 2 {
					if err := os.Rename(votes[i]+".kept", votes[i]); err != nil {
						t.Fatal(err)
					}
				}
			}
			for i := range all {
				all[i] = c.start(i+1, dirs[i])
			}
			c.voters("n1", "n2", "n3")
			c.allVote(all[0])
			if got := c.do(all[2], "GET", "a"); got != "1" {
				t.Errorf("a is %q", got)
			}
		})
	}
}
