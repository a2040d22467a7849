package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"raftkv/kv/admin/localcluster"
)

// The next steps name the cluster's folder, however the node's was written.
func TestRecoverNamesTheFoldersOfTheCluster(t *testing.T) {
	t.Chdir(t.TempDir())
	c, err := localcluster.Open("cluster", "")
	if err == nil {
		err = c.Create(localcluster.Spec{Nodes: 2, RedisPort: 1, HTTPPort: 3, PeerPort: 5})
	}
	for _, id := range []string{"n1", "n2"} {
		if err == nil {
			err = os.Mkdir(filepath.Join("cluster", id), 0o700)
		}
		if err == nil {
			err = os.WriteFile(filepath.Join("cluster", id, "node.json"), []byte("{}"), 0o600)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ in, data, dir, other string }{
		{".", "cluster/n1", "cluster", "cluster/n2"},
		{".", "cluster/n1/", "cluster", "cluster/n2"},
		{"cluster", "n1", ".", "n2"},
		{"cluster/n1", ".", "..", "../n2"},
	} {
		t.Run(test.in+" "+test.data, func(t *testing.T) {
			t.Chdir(test.in)
			o := recoverFlags{data: test.data}
			if dir, others := o.siblingFolders(); dir != test.dir || !slices.Equal(others, []string{test.other}) {
				t.Errorf("it names %q and %q, want %q and %q", dir, others, test.dir, test.other)
			}
		})
	}
}

func TestRecoverRefusesTheFolderOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file away")
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "node.json")
	if err := errors.Join(os.WriteFile(file, []byte("{}"), 0o600), os.Chown(file, 54321, 54321)); err != nil {
		t.Fatal(err)
	}
	want(t, exitFailure, []string{"sudo -u '#54321' ", " --yes"}, "recover", "--data", dir, "--yes")
	want(t, exitFailure, []string{"sudo -u '#54321' "}, "recover", "--data", dir, "--skip-entry", "1:7:0a1b2c3d")
}
