package group

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
)

// stuckDisk holds appends back until it is released, with an error or without.
type stuckDisk struct{ release chan error }

func (d *stuckDisk) Before(operation string) error {
	if operation == "append" {
		return <-d.release
	}
	return nil
}

func (d *stuckDisk) Torn() (float64, func(), bool) { return 0, nil, false }

func (d *stuckDisk) Free() (uint64, bool) { return 0, false }

func stuckLog(t *testing.T) (*raftlog.Log, *stuckDisk) {
	disk := &stuckDisk{release: make(chan error, 1)}
	log, err := raftlog.Open(raftlog.Options{Dir: t.TempDir(), Faults: disk, Early: func() bool { return true }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	if err := log.Check(0); err != nil {
		t.Fatal(err)
	}
	return log, disk
}

// Raft commits an entry when followers have it although the leader's disk has
// not. Nobody may see it before the leader's has it, too.
func TestNothingIsAppliedBeforeItIsOnDisk(t *testing.T) {
	synctest.Test(t, testNothingIsAppliedBeforeItIsOnDisk)
}

func testNothingIsAppliedBeforeItIsOnDisk(t *testing.T) {
	log, disk := stuckLog(t)
	machine := &durableFSM{FSM: fsm.New(fsm.Options{Group: 1}), log: log}
	entry := &raft.Log{Index: 1, Term: 1, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1)}
	if err := log.StoreLog(entry); err != nil {
		t.Fatal(err)
	}
	applied := make(chan any, 1)
	go func() { applied <- machine.Apply(entry) }()
	select {
	case <-applied:
		t.Fatal("applied before it was on disk")
	case <-time.After(20 * time.Millisecond):
	}
	if machine.Applied() != 0 {
		t.Error("seen as applied before it was on disk")
	}
	disk.release <- nil
	if _, ok := (<-applied).(*fsm.Result); !ok || machine.Applied() != 1 {
		t.Errorf("applied up to %d once it was on disk", machine.Applied())
	}
}

func TestNothingIsAppliedThatTheDiskRefused(t *testing.T) {
	synctest.Test(t, testNothingIsAppliedThatTheDiskRefused)
}

func testNothingIsAppliedThatTheDiskRefused(t *testing.T) {
	log, disk := stuckLog(t)
	machine := &durableFSM{FSM: fsm.New(fsm.Options{Group: 1}), log: log}
	entry := &raft.Log{Index: 1, Term: 1, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1)}
	if err := log.StoreLog(entry); err != nil {
		t.Fatal(err)
	}
	broken := errors.New("input/output error")
	disk.release <- broken
	if err, _ := machine.Apply(entry).(error); !errors.Is(err, broken) || machine.Applied() != 0 {
		t.Errorf("answer %v, applied up to %d", err, machine.Applied())
	}
}

// Raft takes an entry for applied that the state machine has refused. A snapshot would be
// said to have it, and every later start would go on without it.
func TestNoSnapshotWithoutAnEntryThatWasRefused(t *testing.T) {
	synctest.Test(t, testNoSnapshotWithoutAnEntryThatWasRefused)
}

func testNoSnapshotWithoutAnEntryThatWasRefused(t *testing.T) {
	log, disk := stuckLog(t)
	machine := &durableFSM{FSM: fsm.New(fsm.Options{Group: 1}), log: log}
	tick := func(index uint64) *raft.Log {
		return &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1)}
	}
	apply := func(entry *raft.Log, stored error) any {
		if err := log.StoreLog(entry); err != nil {
			t.Fatal(err)
		}
		disk.release <- stored
		return machine.Apply(entry)
	}
	if _, ok := apply(tick(1), nil).(*fsm.Result); !ok {
		t.Fatal("entry 1 was not applied")
	}
	image, err := machine.Snapshot()
	if err != nil {
		t.Fatalf("before anything was refused: %v", err)
	}
	image.Release()

	broken := errors.New("input/output error")
	if err, _ := apply(tick(2), broken).(error); !errors.Is(err, broken) {
		t.Fatalf("entry 2: %v, want %v", err, broken)
	}
	if _, err := machine.Snapshot(); !errors.Is(err, broken) {
		t.Errorf("a snapshot without entry 2: %v, want %v", err, broken)
	}
	// Nor does anything come behind the gap.
	if err, _ := machine.Apply(tick(1)).(error); !errors.Is(err, broken) || machine.Applied() != 1 {
		t.Errorf("after entry 2: %v, applied up to %d", err, machine.Applied())
	}
}

// An entry of an earlier term can be overwritten until a quorum has synced an entry of the leader's term (Raft paper, figure 8).
func TestOldEntryCommitsOnlyWithASyncedNoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		s.stop(followers...)
		leader.Propose(setProposal("a", "1"))
		time.Sleep(2 * time.Second) // it steps down, and only it can win the next election
		old := leader.raft.LastIndex()
		if leader.commitIndex() >= old {
			t.Fatal("the log has no uncommitted entry")
		}
		s.disks[leader.Replica()].delay.Store(int64(100 * time.Millisecond))
		s.start(followers[0])
		for began := time.Now(); max(leader.commitIndex(), leader.fsm.Applied()) < old; time.Sleep(time.Millisecond) {
			if time.Since(began) > time.Minute {
				t.Fatal("the entry is not committed")
			}
		}
		if synced := leader.log.Durable(); synced <= old {
			t.Errorf("the leader has committed %d and applied %d, but synced only %d: its no-op is on one disk of three",
				leader.commitIndex(), leader.fsm.Applied(), synced)
		}
		s.slowDisks(0)
	})
}

// A read waits for the first entry, and must not wait for the fsync of the second.
func TestDurableEntryIsAppliedBeforeTheRestOfItsBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, disk := stuckLog(t)
		machine := &durableFSM{FSM: fsm.New(fsm.Options{Group: 1}), log: log}
		var batch []*raft.Log
		for i := range uint64(2) {
			batch = append(batch, &raft.Log{Index: i + 1, Term: 1, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1)})
			if err := log.StoreLog(batch[i]); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		go machine.ApplyBatch(batch)
		for _, entry := range batch {
			disk.release <- nil
			synctest.Wait()
			if machine.Applied() != entry.Index {
				t.Errorf("entry %d is on disk, and entry %d is applied", entry.Index, machine.Applied())
			}
		}
	})
}
