package group

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/replication/fsm"
)

// smallDisk has as many free bytes as it is told.
type smallDisk struct{ free atomic.Uint64 }

func (d *smallDisk) Before(string) error           { return nil }
func (d *smallDisk) Free() (uint64, bool)          { return d.free.Load(), true }
func (d *smallDisk) Torn() (float64, func(), bool) { return 0, nil, false }

// A follower whose disk is full fails to take entries, and does not say that its log differs from
// the leader's: for each such answer raft goes back by an entry, and in the end it sends a snapshot
// that is older than what the follower has acknowledged.
func TestFullDiskIsNotALogMismatch(t *testing.T) { synctest.Test(t, testFullDiskIsNotALogMismatch) }

func testFullDiskIsNotALogMismatch(t *testing.T) {
	disk := new(smallDisk)
	disk.free.Store(1 << 30)
	g, send := openFollower(t, Timings["wan"], func(c *Config) { c.Log.Faults, c.Log.MinFree = disk, 1<<20 })
	tick := func(index uint64) *raft.AppendEntriesRequest {
		return &raft.AppendEntriesRequest{PrevLogEntry: index - 1, PrevLogTerm: min(99*(index-2)+1, 100), Entries: []*raft.Log{
			{Index: index, Term: 100, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1)},
		}}
	}
	takes := func(index uint64) {
		t.Helper()
		if answer, err := send(tick(index)); err != nil || !answer.Success {
			t.Fatalf("entry %d: %+v, %v", index, answer, err)
		}
	}
	takes(2)
	disk.free.Store(1000)
	if answer, err := send(tick(3)); err == nil {
		t.Errorf("a full disk is answered with %+v", answer)
	}
	takes(2) // it has that one
	disk.free.Store(1 << 30)
	takes(3)
	if _, last := g.log.Bounds(); last != 3 {
		t.Errorf("the log ends with entry %d", last)
	}
}

// A leader whose disk is full refuses what it is given, and leaves the list of it as it is.
func TestFullDiskRefusesProposals(t *testing.T) { synctest.Test(t, testFullDiskRefusesProposals) }

func testFullDiskRefusesProposals(t *testing.T) {
	disk := new(smallDisk)
	disk.free.Store(1 << 30)
	g := openAloneIn(t, t.TempDir(), func(c *Config) { c.Log.Faults, c.Log.MinFree = disk, 1<<20 })
	defer g.Close()
	disk.free.Store(1000)
	batch := []*Proposal{NewProposal(), NewProposal()}
	for _, p := range batch {
		p.Add([]byte("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"))
	}
	g.Propose(batch...)
	for i, p := range batch {
		if p == nil {
			t.Fatalf("proposal %d is gone", i)
		}
		p.Wait()
		if p.Replies[0].Kind != kv.Error {
			t.Errorf("it is answered %s", p.Replies[0])
		}
	}
}

// Raft does not hear that entries are committed which the log has lost since: it would panic.
func TestLostEntriesAreNotCommitted(t *testing.T) {
	synctest.Test(t, testLostEntriesAreNotCommitted)
}

func testLostEntriesAreNotCommitted(t *testing.T) {
	g, send := openFollower(t, Timings["wan"])
	tick := &raft.Log{Index: 2, Term: 100, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1)}
	if answer, err := send(&raft.AppendEntriesRequest{PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*raft.Log{tick}}); err != nil || !answer.Success {
		t.Fatalf("%+v, %v", answer, err)
	}
	if err := g.log.DeleteRange(2, 2); err != nil {
		t.Fatal(err)
	}
	if answer, err := send(&raft.AppendEntriesRequest{PrevLogEntry: 2, PrevLogTerm: 100, LeaderCommitIndex: 2}); err != nil || !answer.Success {
		t.Fatalf("%+v, %v", answer, err)
	}
	if got := g.raft.CommitIndex(); got > 1 {
		t.Errorf("entry %d is committed", got)
	}
}
