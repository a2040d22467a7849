package node

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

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

func TestNodeStopsIfACopyReplacesItsFolder(t *testing.T) {
	for name, replace := range map[string]func(dir, saved string) error{
		"the whole folder": func(dir, saved string) error { return errors.Join(os.RemoveAll(dir), os.Rename(saved, dir)) },
		"only the logs": func(dir, saved string) error {
			return errors.Join(os.RemoveAll(dir+"/groups"), os.Rename(saved+"/groups", dir+"/groups"))
		},
		"the contents of its files": func(dir, saved string) error { // as cp does with a copy of this run
			content, err := os.ReadFile(saved + "/lock")
			time.Sleep(dataDirCheckInterval)
			return errors.Join(err, os.WriteFile(dir+"/lock", content, 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := newNodes(t)
				dir, saved := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "saved")
				n := c.open(1, dir)
				c.do(n, "SET", "a", "1")
				time.Sleep(2 * dataDirCheckInterval)
				if err := errors.Join(n.Failure(), os.CopyFS(saved, os.DirFS(dir)), replace(dir, saved)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2 * dataDirCheckInterval)
				if err := n.Failure(); err == nil || !strings.Contains(err.Error(), "were replaced") ||
					!strings.Contains(err.Error(), "): restart the node,") {
					t.Errorf("the node's failure is %v", err)
				}
				_ = n.Close() // which may lack files
				delete(c.all, n.ID())
			})
		})
	}
}

func TestNewFileTimesStopNoNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, dir := newNodes(t), t.TempDir()
		n := c.open(1, dir)
		for _, offset := range []time.Duration{time.Millisecond, -time.Hour, time.Hour} {
			at := time.Now().Add(offset)
			err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error { return errors.Join(err, os.Chtimes(path, at, at)) })
			time.Sleep(2 * dataDirCheckInterval)
			if err := errors.Join(err, n.Failure()); err != nil {
				t.Fatal(err)
			}
			c.do(n, "SET", "a", "1")
		}
		if lock, err := os.ReadFile(dir + "/lock"); strings.TrimSpace(string(lock)) != strconv.Itoa(os.Getpid()) {
			t.Errorf("the lock file has %q instead of the pid: %v", lock, err)
		}
	})
}
