package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// A voter whose folder is gone has forgotten what it voted for and acknowledged, so it
// does not come back under its id: with it, a quorum would lack an acknowledged write.
func TestLostFolderLosesNoWrite(t *testing.T) { inVirtualTime(t, testLostFolderLosesNoWrite) }

func testLostFolderLosesNoWrite(t *testing.T) {
	c := newNodes(t)
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	n1 := c.open(1, dirs[0])
	c.do(n1, "SET", "a", "1")
	c.change(n1, controller.SetBalance(false))
	n2 := c.open(2, dirs[1])
	n3 := c.open(3, dirs[2])
	c.voters("n1", "n2", "n3")
	c.allVote(n1)
	had := string(n3.cluster.Group(1).Replica())
	c.stop(n2)
	c.do(n1, "SET", "a", "2") // acknowledged by n1 and n3
	folder := n3.folder.Group(1)
	c.stop(n1)
	c.stop(n3)
	if err := os.RemoveAll(folder); err != nil {
		t.Fatal(err)
	}
	n3 = c.start(3, dirs[2])
	n2 = c.start(2, dirs[1])
	cluster.Eventually(t, "n3 to wait for its folder", func() error {
		if closed := n3.closedCopies(); len(closed) != 1 {
			return fmt.Errorf("it waits for groups %v", closed)
		}
		return nil
	})
	if _, err := os.Stat(folder); err == nil {
		t.Error("the folder was given up, although the group may need it")
	}
	if g := n3.cluster.Group(1); g != nil && string(g.Replica()) == had {
		t.Fatalf("an empty folder speaks as %s", had)
	}
	c.start(1, dirs[0])
	c.voters("n1", "n2", "n3")
	cluster.Eventually(t, "a new id for the replica on n3", func() error {
		if g := n3.cluster.Group(1); g == nil || string(g.Replica()) == had {
			return errors.New("it has none")
		}
		return nil
	})
	if got := c.do(n2, "GET", "a"); got != "2" {
		t.Errorf("the acknowledged write is gone: a is %q", got)
	}
}

// A node whose replicas nobody else has does not go on without the folder of one, and
// names it.
func TestLostFolderOfALonelyNode(t *testing.T) {
	for group := range uint32(2) {
		t.Run(fmt.Sprint("group ", group), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := newNodes(t)
				dir := t.TempDir()
				n := c.open(1, dir)
				folder := n.folder.Group(group)
				c.stop(n)
				if err := os.RemoveAll(folder); err != nil {
					t.Fatal(err)
				}
				n, err := Open(c.config(1, dir))
				if err == nil {
					ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
					err = n.Wait(ctx)
					cancel()
					n.Close()
				}
				if err == nil || !damaged(err) || !strings.Contains(err.Error(), folder) {
					t.Errorf("without the folder of group %d it says: %v", group, err)
				}
				if _, err := os.Stat(folder); err == nil {
					t.Errorf("it made a new %s", folder)
				}
			})
		})
	}
}
