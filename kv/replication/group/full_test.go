package group

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
)

// smallDisk has as many free bytes as it is told, and is as slow.
type smallDisk struct {
	free    atomic.Uint64
	broken  atomic.Bool
	delay   atomic.Int64          // of each write, in ns
	replica atomic.Pointer[Group] // that has opened it last
}

func (d *smallDisk) Before(string) error {
	for began := time.Now(); time.Since(began) < time.Duration(d.delay.Load()); { // a disk that recovers ends its pending writes
		time.Sleep(50 * time.Millisecond)
	}
	if d.broken.Load() {
		return errors.New("input/output error")
	}
	return nil
}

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
	write := func(index uint64) *raft.AppendEntriesRequest {
		return &raft.AppendEntriesRequest{PrevLogEntry: index - 1, PrevLogTerm: min(99*(index-2)+1, 100), Entries: []*raft.Log{
			{Index: index, Term: 100, Type: raft.LogCommand, Data: resp.AppendCommand(fsm.AppendHeader(nil, fsm.Commands, 1), "SET", "k", "v")},
		}}
	}
	takes := func(index uint64) {
		t.Helper()
		if answer, err := send(write(index)); err != nil || !answer.Success {
			t.Fatalf("entry %d: %+v, %v", index, answer, err)
		}
	}
	takes(2)
	disk.free.Store(1000)
	if answer, err := send(write(3)); err == nil {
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

// Raft uses a configuration even if it could not store it.
func TestChangeOfMembersOnFullDiskIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		synctest.Wait() // see setFree
		for _, disk := range s.disks {
			disk.free.Store(1000)
		}
		s.must(leader.RemoveReplica(t.Context(), followers[0]))
		s.stop(leader.Replica())
		s.start(leader.Replica())
		if members := s.running[leader.Replica()].Servers(); len(members) != 2 {
			t.Errorf("the log has the members %v", members)
		}
	})
}

func run(g *Group, args ...string) error {
	p := NewProposal()
	p.Add(resp.AppendCommand(nil, args...))
	g.Propose(p)
	p.Wait()
	return p.Replies[0].Err()
}

func wantAccepted(t *testing.T, accepted bool, g *Group, args ...string) {
	t.Helper()
	if err := run(g, args...); accepted && err != nil || !accepted && !errors.Is(err, kv.ErrDiskFull) {
		t.Errorf("%s: %v", args[0], err)
	}
}

// The quorum needs the full follower: with two copies, or beside dead followers.
func TestFullFollowerInTheQuorum(t *testing.T) {
	for _, voters := range []int{2, 3, 5} {
		t.Run(fmt.Sprint(voters, " voters"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startReplicaSet(t, voters)
				leader, followers := s.elect()
				_, err := leader.Admin(fsm.OwnSlots(1, shard.All))
				s.must(err)
				dead := followers[voters/2:]
				for _, id := range dead {
					s.disks[id].free.Store(1 << 19)
				}
				time.Sleep(time.Second)
				s.stop(dead...)
				for _, free := range []uint64{1 << 30, 1 << 19, 1 << 30} { // the last reports of the dead refuse nothing
					s.disks[followers[0]].free.Store(free)
					time.Sleep(2 * time.Second)
					wantAccepted(t, free == 1<<30, leader, "SET", "k", "v")
					wantAccepted(t, true, leader, "DEL", "k")
				}
			})
		})
	}
}

func TestFollowerThatStoresNothingHasNoRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		_, err := leader.Admin(fsm.OwnSlots(1, shard.All))
		s.must(err)
		s.disks[followers[0]].free.Store(1 << 19)
		s.loseEntries(followers[1])
		leader.barrier()
		time.Sleep(2 * proposeTimeout)
		wantAccepted(t, false, leader, "SET", "k", "v")

		s.stop(followers[0])
		time.Sleep(2 * leader.config.Timing.settling())
		if err := run(leader, "SET", "k", "v"); errors.Is(err, kv.ErrDiskFull) {
			t.Error("the last report of a silent follower refuses a write")
		}
	})
}

// The write would never commit, and block the ticks that reads need.
func TestNewLeaderAdmitsNothingThatNoQuorumCanStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		old, followers := s.elect()
		s.disks[followers[0]].free.Store(1000)
		s.running[followers[0]].config.Transport.Abstain(time.Minute)
		time.Sleep(time.Second)
		s.stop(old.Replica())
		if err := run(s.awaitServing(time.Minute), "SET", "k", "v"); !errors.Is(err, kv.ErrNotReady) {
			t.Errorf("SET: %v", err)
		}
	})
}

func TestLeaderWithFullDisk(t *testing.T) {
	const room, low, full = 1 << 30, 1 << 19, 1000 // low is enough to follow and to delete
	for name, c := range map[string]struct {
		free            [3]uint64 // of the leader and its followers
		leads           int
		writes, deletes bool
	}{
		"one follower is full":        {[3]uint64{room, full, room}, 0, true, true},
		"only the leader has room":    {[3]uint64{room, low, low}, 0, false, true},
		"only a follower has room":    {[3]uint64{low, low, room}, 0, false, true},
		"the leader cannot delete":    {[3]uint64{full, low, room}, 2, false, true},
		"the quorum needs the leader": {[3]uint64{low, room, full}, 0, false, true},
		"the leader can only follow":  {[3]uint64{roomForFlushes, room, full}, 1, false, true},
		"no voter has room":           {[3]uint64{low, low, low}, 0, false, true},
		"no quorum can store":         {[3]uint64{full, room, full}, 0, false, false},
		"no follower can store":       {[3]uint64{room, full, full}, 0, false, false},
		"all disks are full":          {[3]uint64{full, full, full}, 0, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startReplicaSet(t, 3)
				old, followers := s.elect()
				_, err := old.Admin(fsm.OwnSlots(1, shard.All))
				s.must(err)
				s.must(run(old, "SET", "k", "v", "PX", "2000")) // a read will need a tick
				time.Sleep(time.Second)
				ids, term := append([]raft.ServerID{old.Replica()}, followers...), old.Term()
				synctest.Wait() // see setFree
				for i, id := range ids {
					s.disks[id].free.Store(c.free[i])
				}
				time.Sleep(10 * time.Second)
				leader := s.running[ids[c.leads]]
				if want := term + uint64(min(c.leads, 1)); leader.Term() != want {
					t.Fatalf("%s serves in term %d, want %d", leader.Replica(), leader.Term(), want)
				}
				s.must(leader.ReadIndex(t.Context(), Linearizable))
				wantAccepted(t, c.writes, leader, "SET", "k", "w")
				wantAccepted(t, c.deletes, leader, "DEL", "k")
				if !c.deletes { // its successor serves reads, too
					s.stop(leader.Replica())
					leader, _ = s.elect()
					s.must(leader.ReadIndex(t.Context(), Linearizable))
				}
			})
		})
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

func TestDiskFillsWhileAProposalIsQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 1)
		g, _ := s.elect()
		release := g.proposer.hold(time.Second)
		time.AfterFunc(time.Millisecond, func() {
			s.disks[g.Replica()].free.Store(1000)
			release()
		})
		wantAccepted(t, false, g, "SET", "k", "v")
	})
}

// On a nearly full disk proposals pass acknowledgeEarly, whose planted bug must stay off.
func TestNeededWriteGetsTheReplyOfItsEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 1)
		g, _ := s.elect()
		s.disks[g.Replica()].free.Store(1 << 19)
		p := NewProposal()
		p.Needed = true
		p.Add(resp.AppendCommand(nil, "SET", "k", "v"))
		g.Propose(p)
		p.Wait()
		if err := p.Replies[0].Err(); !errors.Is(err, kv.ErrUnserved) {
			t.Errorf("SET in a group without slots: %v", err)
		}
	})
}

func TestFailedDiskIsNotReportedAsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := new(smallDisk)
		d.free.Store(1 << 30)
		g := openAloneIn(t, t.TempDir(), func(c *Config) { c.Log.Faults = d })
		defer g.Close()
		d.broken.Store(true)
		g.barrier()
		time.Sleep(2 * fitnessInterval)
		if err, space := g.log.Writable(), (disk{g.log, g}).Space(); err == nil || space != transport.HasRoom {
			t.Errorf("a disk with the error %v reports the space %v", err, space)
		}
	})
}
