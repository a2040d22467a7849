package recovery

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// Group 1 has prepared a transaction, and lacks its resolve step.
func TestPreparedTransactionIsKeptIfItHasCommitted(t *testing.T) {
	commit := fsm.Commit{ID: fsm.TxID{Term: 1, Seq: 1}, Time: 1}
	prepare := func(key string) []byte {
		return (&fsm.Step{ID: commit.ID, Prepare: true, Effects: [][][]byte{{[]byte("SET"), []byte(key), []byte("1")}}}).Encode()
	}
	resolve := (&fsm.Step{ID: fsm.TxID{Term: 1, Seq: 2}, Committed: commit}).Encode()
	for name, test := range map[string]struct {
		steps [3][][]byte // by group
		kept  bool
	}{
		"decided":            {[3][][]byte{{fsm.DecideCommand(commit, []uint32{1, 2})}, {prepare("b")}, {prepare("a")}}, true},
		"applied in group 2": {[3][][]byte{nil, {prepare("b")}, {prepare("a"), resolve}}, true},
		"undecided":          {[3][][]byte{nil, {prepare("b")}, {prepare("a")}}, false},
	} {
		dir := t.TempDir()
		for group, steps := range test.steps {
			writeGroup(t, dir, raftlog.WAL, uint32(group), steps)
		}
		survivors, err := ReadSurvivors([]string{dir}, "new")
		if err != nil {
			t.Fatal(err)
		}
		for group, key := range map[uint32]string{1: "b", 2: "a"} {
			survivors.Copies[group].State.View(func(st *store.Store) {
				if _, found := st.Get([]byte(key)); found != test.kept {
					t.Errorf("%s: group %d has its key: %v", name, group, found)
				}
			})
		}
	}
}

// A node has one --log-store for all its groups.
func TestGroupsGetTheStoreOfTheFirstFolder(t *testing.T) {
	first, also := t.TempDir(), t.TempDir()
	writeGroup(t, first, raftlog.BoltDB, 0, nil)
	writeGroup(t, also, raftlog.WAL, 1, nil)
	unused := filepath.Join(first, "groups", "2") // of a replica that was never opened
	if err := os.Mkdir(unused, 0o700); err != nil {
		t.Fatal(err)
	}
	survivors, err := ReadSurvivors([]string{first, also}, "new")
	if err != nil {
		t.Fatal(err)
	}
	written := t.TempDir()
	if err := survivors.Copies[1].write(written, raft.Server{ID: "n1.1", Address: "a"}); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{written, unused} {
		if log, err := raftlog.Open(raftlog.Options{Dir: dir, Store: raftlog.BoltDB}); err != nil {
			t.Error(err)
		} else {
			log.Close()
		}
	}
}

func TestSnapshotIsSalvagedWithoutLogDB(t *testing.T) {
	dir := t.TempDir()
	writeGroup(t, dir, raftlog.BoltDB, 0, nil)
	writeGroup(t, dir, raftlog.BoltDB, 1, nil)
	if err := os.Remove(filepath.Join(dir, "groups", "1", "log.db")); err != nil {
		t.Fatal(err)
	}
	survivors, err := ReadSurvivors([]string{dir}, "new")
	if err != nil {
		t.Fatal(err)
	}
	if c := survivors.Copies[1]; c == nil || c.Missing == "" || c.store != raftlog.BoltDB {
		t.Errorf("the copy is %+v: %v", c, survivors.Unreadable[1])
	}
}

// Salvage would skip the files of the newer release, and so drop data that is intact.
func TestFolderOfNewerReleaseIsRefused(t *testing.T) {
	dir := t.TempDir()
	writeGroup(t, dir, raftlog.BoltDB, 0, nil)
	writeGroup(t, dir, raftlog.BoltDB, 1, nil)
	stable, err := raftboltdb.NewBoltStore(filepath.Join(dir, "groups", "1", "raft.db"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(stable.SetUint64([]byte("raftkv:Format"), 1000), stable.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadSurvivors([]string{dir}, "new"); !errors.Is(err, raftlog.ErrNewer) {
		t.Errorf("the error is %v", err)
	}
}

// writeGroup stores a group that has applied steps of two-phase commit. The groups 1 and 2 each own half of the slots.
func writeGroup(t *testing.T, dir, logStore string, group uint32, steps [][]byte) {
	c := &Copy{State: fsm.New(fsm.Options{Group: group}), Term: 1, store: logStore, currentTerm: 1}
	apply := func(kind fsm.EntryKind, command []byte) {
		c.Index++
		c.State.Apply(&raft.Log{Type: raft.LogCommand, Index: c.Index, Term: 1, Data: append(fsm.AppendHeader(nil, kind, 0), command...)})
	}
	if group != shard.Controller {
		apply(fsm.Admin, fsm.OwnSlots(1, []shard.Range{{0, 8191}, {8192, 16383}}[group-1]))
	}
	apply(fsm.Raise, fsm.RaiseLevel(agreed.TransactionsLevel))
	for _, step := range steps {
		apply(fsm.TwoPhase, step)
	}
	folder := filepath.Join(dir, "groups", fmt.Sprint(group))
	if err := os.MkdirAll(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := c.write(folder, raft.Server{ID: "n1.1", Address: "a"}); err != nil {
		t.Fatal(err)
	}
}
