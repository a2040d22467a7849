package group

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/fsm"
	"raftkv/tests/cluster"
)

// follow opens a follower that has entries up to 10 from a leader of term 100, committed up to commit. install sends it
// a snapshot whose last entry has the given index and term, from a leader of the next term.
func follow(t *testing.T, commit uint64, change ...func(*Config)) (g *Group, tick func(index, term uint64) (*raft.AppendEntriesResponse, error), install func(index, term uint64) error) {
	t.Helper()
	g, send := openFollower(t, Timings["wan"], change...)
	if err := g.replay.wait(); err != nil {
		t.Fatal(err)
	}
	leader := uint64(100)
	tick = func(index, term uint64) (*raft.AppendEntriesResponse, error) {
		args := &raft.AppendEntriesRequest{Term: leader, PrevLogEntry: index - 1, PrevLogTerm: term, LeaderCommitIndex: min(index, commit), Entries: []*raft.Log{
			{Index: index, Term: leader, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1)},
		}}
		if index == 2 {
			args.PrevLogTerm = 1 // of the entry with the founders
		}
		return send(args)
	}
	for index := uint64(2); index <= 10; index++ {
		if answer, err := tick(index, 100); err != nil || !answer.Success {
			t.Fatalf("entry %d: %+v, %v", index, answer, err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	if err := g.fsm.WaitApplied(ctx, commit); err != nil {
		t.Fatal(err)
	}
	if err := g.Snapshot(); err != nil {
		t.Fatal(err)
	}
	from := listenTransport(t, "n2").Group(1, "n2.1")
	return g, tick, func(index, term uint64) error {
		meta, r, err := g.snapshots.Open(newestID(t, g))
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		data, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		if term > leader {
			leader = term + 1
			if _, err := send(&raft.AppendEntriesRequest{Term: leader}); err != nil { // a heartbeat
				t.Fatal(err)
			}
		}
		args := &raft.InstallSnapshotRequest{SnapshotVersion: 1, Term: leader, LastLogIndex: index, LastLogTerm: term,
			RPCHeader:     raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2.1"), Addr: []byte(from.LocalAddr())},
			Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex, Size: int64(len(data))}
		answer := new(raft.InstallSnapshotResponse)
		err = from.InstallSnapshot("n1.1", g.config.Transport.LocalAddr(), args, answer, bytes.NewReader(data))
		if err == nil && !answer.Success {
			err = errors.New("it was refused")
		}
		return err
	}
}

func newestID(t *testing.T, g *Group) string {
	t.Helper()
	list, err := g.snapshots.List()
	if err != nil || len(list) == 0 {
		t.Fatal("no snapshot: ", err)
	}
	return list[0].ID
}

// A snapshot that is older than a follower's log takes nothing of that away, and what comes next
// joins it: no entry is acknowledged behind a hole.
func TestOldSnapshotLeavesTheLog(t *testing.T) { synctest.Test(t, testOldSnapshotLeavesTheLog) }

func testOldSnapshotLeavesTheLog(t *testing.T) {
	g, tick, install := follow(t, 5)
	if err := install(5, 100); err != nil {
		t.Fatal(err)
	}
	for _, index := range []uint64{6, 11} { // the leader begins behind its snapshot
		if answer, err := tick(index, 100); err != nil || !answer.Success {
			t.Errorf("entry %d: %+v, %v", index, answer, err)
		}
	}
	if first, last := g.log.Bounds(); first != 1 || last != 11 {
		t.Errorf("the log has entries %d to %d", first, last)
	}
}

// What a leader sends from before the beginning of a follower's log is known there.
func TestCompactedEntriesAreKnown(t *testing.T) { synctest.Test(t, testCompactedEntriesAreKnown) }

func testCompactedEntriesAreKnown(t *testing.T) {
	g, tick, _ := follow(t, 8)
	if err := g.log.DeleteRange(1, 7); err != nil {
		t.Fatal(err)
	}
	for _, index := range []uint64{4, 8, 9, 11} {
		if answer, err := tick(index, 100); err != nil || !answer.Success {
			t.Errorf("entry %d: %+v, %v", index, answer, err)
		}
	}
}

// The end of a log that contradicts a snapshot is cut off, and the node ends: raft would remember that end.
func TestSnapshotContradictsTheLog(t *testing.T) { synctest.Test(t, testSnapshotContradictsTheLog) }

func testSnapshotContradictsTheLog(t *testing.T) {
	told := make(chan error, 1)
	g, tick, install := follow(t, 5, func(c *Config) { c.Fatal = func(err error) { told <- err } })
	if err := install(7, 101); err == nil {
		t.Error("the snapshot was installed over the log")
	}
	if err := <-told; !errors.Is(err, errTruncated) {
		t.Errorf("the node ends because %v", err)
	}
	if _, last := g.log.Bounds(); last != 6 {
		t.Errorf("the log ends with entry %d", last)
	}
	if answer, err := tick(11, 100); err == nil {
		t.Errorf("an entry behind the old end is answered with %+v", answer)
	}
}

// Behind an installed snapshot the log begins with an entry that may not be committed. The leader may send
// that again, as its answer may be lost, and another leader has another one there.
func TestFirstEntryBehindASnapshot(t *testing.T) { synctest.Test(t, testFirstEntryBehindASnapshot) }

func testFirstEntryBehindASnapshot(t *testing.T) {
	g, tick, _ := follow(t, 10)
	if err := g.log.DeleteRange(1, 10); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if answer, err := tick(11, 100); err != nil || !answer.Success {
			t.Errorf("%+v, %v", answer, err)
		}
	}
	other := &raft.Log{Index: 11, Term: 101, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1)}
	answer, err := lead(t, g, &raft.AppendEntriesRequest{Term: 101, PrevLogEntry: 10, PrevLogTerm: 100, Entries: []*raft.Log{other}})
	var own raft.Log
	if err := errors.Join(err, g.log.GetLog(11, &own)); err != nil || !answer.Success || own.Term != 101 {
		t.Errorf("%+v, %v; the entry is of term %d", answer, err, own.Term)
	}
}

// What a leader has committed is committed here as far as the logs are known to be the same.
func TestNothingIsCommittedUnseen(t *testing.T) { synctest.Test(t, testNothingIsCommittedUnseen) }

func testNothingIsCommittedUnseen(t *testing.T) {
	g, _, _ := follow(t, 5)
	if answer, err := lead(t, g, &raft.AppendEntriesRequest{Term: 101, PrevLogEntry: 7, PrevLogTerm: 100, LeaderCommitIndex: 9}); err != nil || !answer.Success {
		t.Fatalf("%+v, %v", answer, err)
	}
	if commit := g.raft.CommitIndex(); commit != 7 {
		t.Errorf("entries up to %d are committed, and those behind 7 may be another leader's", commit)
	}
}

// lead sends what a leader would that the follower has not heard of.
func lead(t *testing.T, g *Group, args *raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error) {
	t.Helper()
	from := listenTransport(t, "n2").Group(1, "n2.1")
	args.RPCHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2.1"), Addr: []byte(from.LocalAddr())}
	answer := new(raft.AppendEntriesResponse)
	return answer, from.AppendEntries("n1.1", g.config.Transport.LocalAddr(), args, answer)
}

// Only followers forget a silent leader, so a replica that has noted the sender of a snapshot must not stay a candidate.
func TestCandidateAndSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _, _ := follow(t, 5)
		args := &raft.InstallSnapshotRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2.1"), Addr: []byte("n2")},
			Term:      100, LastLogIndex: 20, LastLogTerm: 100,
		}
		timeOut := func() error {
			for g.raft.State() != raft.Candidate {
				time.Sleep(time.Second)
			}
			return nil
		}
		if err := g.install(t.Context(), args, timeOut); err != nil || g.raft.State() != raft.Follower {
			t.Errorf("after a timeout between the check and the snapshot: %v, %v", g.raft.State(), err)
		}
		if err := errors.Join(timeOut(), g.install(t.Context(), args, timeOut)); !errors.Is(err, errNoFollower) {
			t.Errorf("a candidate: %v", err)
		}
	})
}

func TestOneSnapshotAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _, _ := follow(t, 5)
		taken := make(chan error, 1)
		go func() {
			taken <- g.takeSnapshot(func() uint64 {
				time.Sleep(100 * time.Millisecond)
				return minTrailing
			})
		}()
		synctest.Wait()
		err := g.install(t.Context(), &raft.InstallSnapshotRequest{Term: 100, LastLogIndex: 20, LastLogTerm: 100}, func() error {
			if g.Snapshotting() {
				t.Error("the installation begins during the replica's own snapshot")
			}
			return g.Snapshot()
		})
		if !errors.Is(err, errSnapshotRuns) {
			t.Errorf("a snapshot during the installation: %v", err)
		}
		if err := <-taken; err != nil {
			t.Error(err)
		}
	})
}
