package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/kv/cluster/datadir"
)

// A node stops with an error if its data folder is removed, wholly or in part.
func TestFolderIsGone(t *testing.T) { inVirtualTime(t, testFolderIsGone) }

func testFolderIsGone(t *testing.T) {
	c := newNodes(t)
	dir := filepath.Join(t.TempDir(), "data")
	n := c.open(1, dir)
	c.do(n, "SET", "a", "1")
	if err := os.Rename(dir, dir+".away"); err != nil {
		t.Fatal(err)
	}
	if err := n.Wait(t.Context()); err == nil || !strings.Contains(err.Error(), dir+" was deleted or moved") {
		t.Errorf("its folder is gone, and it ends with: %v", err)
	}
	_ = n.Close() // which may lack files
	delete(c.all, n.ID())

	if err := os.Remove(datadir.IdentityPath(dir + ".away")); err != nil {
		t.Fatal(err)
	}
	if n, err := Open(c.config(1, dir+".away")); err == nil || !strings.Contains(err.Error(), "node.json is missing") {
		t.Errorf("without node.json: %v, %v", n, err)
	}
}
