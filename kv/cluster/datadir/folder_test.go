package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"raftkv/kv/replication/raftlog"
)

// The folder of a damaged replica tells at every moment that the replica is lost or is
// damaged, wherever a crash comes between; and all files are kept.
func TestQuarantine(t *testing.T) {
	f := New(t.TempDir(), new(Identity), slog.New(slog.DiscardHandler))
	dir := f.Group(1)
	if err := WriteReplica(dir, ReplicaFile{Replica: "n1.7"}); err != nil {
		t.Fatal(err)
	}
	put := func(path string) {
		t.Helper()
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte("x"), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	kept := func(name string) {
		t.Helper()
		if found, err := filepath.Glob(filepath.Join(dir+".damaged-*", name)); err != nil || len(found) != 1 {
			t.Errorf("%s was kept as %v", name, found)
		}
		if _, err := os.Stat(filepath.Join(dir, name)); name != replicaName && !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s is there still (%v)", name, err)
		}
	}
	put(filepath.Join(dir, "raft.db"))
	put(filepath.Join(dir, "wal", "1.wal"))
	before, err := os.Stat(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Quarantine(1, "n1.7", errors.New("damaged")); err != nil {
		t.Fatal(err)
	}
	if after, err := os.Stat(dir); err != nil || !os.SameFile(before, after) {
		t.Errorf("for a moment there was no folder (%v)", err)
	}
	if file, err := ReadReplica(dir); err != nil || file == nil || !file.Lost || file.Replica != "n1.7" {
		t.Errorf("the folder says %+v, %v", file, err)
	}
	for _, name := range []string{replicaName, "raft.db", "wal/1.wal"} {
		kept(name)
	}

	put(filepath.Join(dir, "log.db")) // as if a crash had kept it from being moved
	if err := f.CreateReplica(1, "n1.9"); err != nil {
		t.Fatal(err)
	}
	if file, err := ReadReplica(dir); err != nil || file == nil || file.Lost || file.Replica != "n1.9" {
		t.Errorf("the new folder says %+v, %v", file, err)
	}
	kept("log.db")
}

// Only a folder that was there can be lost: one that has not been made yet is not, though
// the map has the replica as a voter of a founded group, as it has founders that come late.
func TestFolderThatNeverWasIsNotLost(t *testing.T) {
	f := New(t.TempDir(), new(Identity), slog.New(slog.DiscardHandler))
	here := func(replica string) string {
		file, err := f.LoadReplica(1, replica)
		return fmt.Sprint(file != nil, errors.Is(err, raftlog.ErrDamaged))
	}
	if got := here("n1.7"); got != "false false" {
		t.Errorf("before it was made: %s", got)
	}
	if err := f.CreateReplica(1, "n1.7"); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(IdentityPath(f.Dir))
	if err != nil {
		t.Fatal(err)
	}
	id := new(Identity)
	if err := json.Unmarshal(b, id); err != nil {
		t.Fatal(err)
	}
	f = New(f.Dir, id, f.Log) // a restart has only node.json
	if err := os.RemoveAll(f.Group(1)); err != nil {
		t.Fatal(err)
	}
	if got := here("n1.7"); got != "false true" {
		t.Errorf("lost: %s", got)
	}
	if got := here("n1.9"); got != "false false" {
		t.Errorf("its successor: %s", got)
	}
	if err := f.CreateReplica(1, "n1.9"); err != nil {
		t.Fatal(err)
	}
	if err := f.Delete(1); err != nil {
		t.Fatal(err)
	}
	if got := here("n1.9"); got != "false false" {
		t.Errorf("deleted: %s", got)
	}
}

// Identity must not wait for a write of node.json: that would deadlock here.
func TestIdentityWhileItIsWritten(t *testing.T) {
	f := New(t.TempDir(), &Identity{Cluster: "before"}, slog.New(slog.DiscardHandler))
	for _, change := range []func(func(*Identity)) error{f.Update, f.UpdateBestEffort} {
		err := change(func(id *Identity) {
			if got := f.Cluster(); got != "before" {
				t.Errorf("the cluster is %q meanwhile", got)
			}
		})
		if err != nil {
			t.Error(err)
		}
	}
}

// On a full disk only the deletion makes room for node.json.
func TestDeleteNeedsNoWrite(t *testing.T) {
	f := New(t.TempDir(), new(Identity), slog.New(slog.DiscardHandler))
	identity := IdentityPath(f.Dir)
	if err := errors.Join(f.CreateReplica(1, "n1.7"), os.Remove(identity), os.Mkdir(identity, 0o700)); err != nil {
		t.Fatal(err)
	}
	err := f.Delete(1)
	if groups, _ := f.Groups(); err != nil || len(groups) > 0 || f.Replica(1) != "" {
		t.Errorf("groups %v and replica %q are left: %v", groups, f.Replica(1), err)
	}
}

func TestGroupFolderMayBeALink(t *testing.T) {
	f := New(t.TempDir(), new(Identity), slog.New(slog.DiscardHandler))
	if err := errors.Join(f.CreateReplica(1, "n1.7"), os.Symlink(t.TempDir(), f.Group(2))); err != nil {
		t.Fatal(err)
	}
	if groups, err := f.Groups(); err != nil || len(groups) != 2 {
		t.Errorf("the groups are %v, %v", groups, err)
	}
}
