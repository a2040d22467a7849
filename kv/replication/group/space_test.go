package group

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
	"raftkv/snapshot"
)

// With a MinFree of 1 MiB, so many free bytes are enough for deletes, only for flushes, and only to follow.
const roomForDeletes, roomForFlushes, roomToFollow = 300 << 10, 200 << 10, 100 << 10

func (s *replicaSet) setFree(bytes uint64) {
	synctest.Wait() // a leader that examines the disks at this instant would hand over if it saw only some of the changes
	for _, disk := range s.disks {
		disk.free.Store(bytes)
	}
	time.Sleep(time.Second)
}

func TestFlushPassesAfterDeletesAreRefused(t *testing.T) {
	withThreeVoters(t, func(s *replicaSet, leader, _, _ *Group) {
		s.setFree(roomForDeletes)
		wantAccepted(s.t, false, leader, "SET", "k", "v")
		wantAccepted(s.t, true, leader, "DEL", "k")
		wantAccepted(s.t, false, leader, "DEL", strings.Repeat("k", 20<<10))
		s.setFree(roomForFlushes)
		wantAccepted(s.t, false, leader, "DEL", "k")
		wantAccepted(s.t, true, leader, "FLUSHALL")
		s.setFree(roomToFollow)
		if err := run(leader, "FLUSHALL"); !errors.Is(err, kv.ErrDiskFull) {
			s.t.Errorf("got %v, want the exact text of kv.ErrDiskFull", err)
		}
	})
}

func TestOnlyFlushesRankAsAFlush(t *testing.T) {
	for commands, want := range map[string]raftlog.Class{
		"FLUSHDB;FLUSHALL": raftlog.Release,
		"SET k v;FLUSHALL": raftlog.Write,
		"FLUSHALL;SET k v": raftlog.Write,
		"DEL k;FLUSHALL":   raftlog.Delete,
	} {
		p := NewProposal()
		for line := range strings.SplitSeq(commands, ";") {
			p.Add(resp.AppendCommand(nil, strings.Fields(line)...))
		}
		if got := p.class(); got != want {
			t.Errorf("%s has the class %v, want %v", commands, got, want)
		}
	}
}

func TestFullQuorumRefusesADecisionButNoResolveStep(t *testing.T) {
	for group, want := range map[uint32]kv.ReplyError{shard.Controller: kv.ErrDiskFull, 1: ""} {
		g := &Group{config: Config{ID: group, Timing: Timings["wan"]}}
		g.space.ledSince.Store(new(time.Time{}))
		check := spaceCheck{group: g, own: raftlog.Space{Free: 1 << 30, MinFree: 1 << 20}, quorum: transport.NoSpace}
		p := NewProposal()
		p.Add([]byte(fillerCommand))
		p.stepClass = raftlog.Commit
		if got := check.refusal(p); got != want {
			t.Errorf("group %d: got %q, want %q", group, got, want)
		}
	}
}

func TestProposalsInFlightCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 1)
		g, _ := s.elect()
		s.setFree(roomForDeletes)
		p := NewProposal()
		p.Add(resp.AppendCommand(nil, "DEL", strings.Repeat("k", 3<<10)))
		idle, busy := g.newSpaceCheck(0), g.newSpaceCheck(3<<10)
		if first, second, behind := idle.refusal(p), idle.refusal(p), busy.refusal(p); first != "" || second == "" || behind == "" {
			t.Errorf("alone: %q; second in a batch: %q; behind an entry in flight: %q", first, second, behind)
		}
	})
}

// A refused entry that the quorum needs would block all later ones. Catching up must leave the space for a flush.
func TestFollowerOnAShortDisk(t *testing.T) {
	for name, c := range map[string]struct {
		free, committed, term uint64 // the term of an earlier entry 2; 0: there is none
		bytes                 int
		stored                bool
	}{
		"an uncommitted entry": {roomToFollow, 1, 0, 10 << 10, true},
		"one step behind":      {roomToFollow, 2, 0, 1, true},
		"a backlog":            {roomForFlushes, 2, 0, 10 << 10, false},
		"a truncation":         {roomToFollow, 1, 99, 1, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := new(smallDisk)
			d.free.Store(1 << 30)
			g, send := openFollower(t, Timings["wan"], func(c *Config) { c.Log.Faults, c.Log.MinFree = d, 1<<20 })
			write := func(term, committed uint64) error {
				data := resp.AppendCommand(fsm.AppendHeader(nil, fsm.Commands, 1), "SET", "k", strings.Repeat("v", c.bytes))
				_, err := send(&raft.AppendEntriesRequest{
					PrevLogEntry: 1, PrevLogTerm: 1, LeaderCommitIndex: committed,
					Entries: []*raft.Log{{Index: 2, Term: term, Type: raft.LogCommand, Data: data}},
				})
				return err
			}
			if c.term != 0 {
				mustSucceed(t, write(c.term, 1))
			}
			d.free.Store(c.free)
			if err, report := write(100, c.committed), (disk{g.log, g}).Space(); (err == nil) != c.stored || report != transport.NoSpace {
				t.Errorf("%s: %v, with the report %v", name, err, report)
			}
		})
	}
}

// All data of each replica is in the segment that takes appends, and only the leader can add entries. A follower that lags has no
// room for the data, so it needs the snapshot.
func TestFlushFreesTheNewestSegmentOfEachReplica(t *testing.T) {
	for _, lagging := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			s := startReplicaSet(t, 3, defaultBudget)
			leader, followers := s.elect()
			_, err := leader.Admin(fsm.OwnSlots(1, shard.All))
			heal := s.loseEntries(followers[:lagging]...)
			mustSucceed(t, err, run(leader, "SET", "k", strings.Repeat("v", 600<<10)))
			flush := executeAt(t, leader, "FLUSHALL")
			synctest.Wait() // a commit does not wait for both followers
			s.setFree(roomForDeletes)
			heal()
			time.Sleep(30 * time.Second)
			if lagging > 0 {
				leader.barrier() // after a snapshot from the leader, the next entry gives the segment its index
			}
			last := leader.raft.LastIndex()
			time.Sleep(time.Minute)
			for id, g := range s.running {
				if segments := g.log.Segments(); len(segments) != 1 || segments[0].First <= flush || g.raft.LastIndex() != last {
					t.Errorf("%d lagging: %s has the segments %v, and its log ends at %d, want %d", lagging, id, segments, g.raft.LastIndex(), last)
				}
			}
		})
	}
}

// The first replicas that free their logs lift a shared disk above MinFree. The others must still free theirs. With more room, the
// log stays for undo.
func TestIdleReplicasFreeTheirLogsOnANearlyFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3, defaultBudget)
		leader, _ := s.elect()
		_, err := leader.Admin(fsm.OwnSlots(1, shard.All))
		mustSucceed(t, err, run(leader, "SET", "k", strings.Repeat("v", 600<<10)))
		flush := executeAt(t, leader, "FLUSHALL")
		s.setFree(1280 << 10)
		time.Sleep(30 * time.Second)
		if first, _ := leader.log.Bounds(); first != 1 {
			t.Errorf("on a disk that is only short, the log begins at %d", first)
		}
		s.setFree(1279 << 10)
		time.Sleep(30 * time.Second)
		last := leader.raft.LastIndex()
		time.Sleep(time.Minute)
		for id, g := range s.running {
			if segments := g.log.Segments(); len(segments) != 1 || segments[0].First <= flush || g.raft.LastIndex() != last {
				t.Errorf("%s has the segments %v, and its log ends at %d, want %d", id, segments, g.raft.LastIndex(), last)
			}
		}
	})
}

// A follower on a full disk would refuse a large snapshot, so its entries must stay.
func TestFullDiskHoldsTheLogUnlessTheStateIsSmall(t *testing.T) {
	for size, wantHeld := range map[int]bool{snapshot.UncheckedBytes * 3 / 4: false, snapshot.UncheckedBytes: true} {
		synctest.Test(t, func(t *testing.T) {
			s := startReplicaSet(t, 3, defaultBudget)
			leader, followers := s.elect()
			_, err := leader.Admin(fsm.OwnSlots(1, shard.All))
			s.loseEntries(followers[0])
			half := strings.Repeat("v", size/2)
			mustSucceed(t, err, run(leader, "SET", "a", half), run(leader, "SET", "b", half))
			s.setFree(roomForDeletes)
			if keep := leader.trailing(); keep > 1 != wantHeld {
				t.Errorf("with %d bytes of values, the log keeps %d entries", size, keep)
			}
		})
	}
}

// Group 0's state does not count as memory, so its snapshot is not known to be small.
func TestFullDiskHoldsTheLogOfGroupZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3, defaultBudget, func(c *Config) { c.ID = shard.Controller })
		leader, followers := s.elect()
		s.loseEntries(followers[0])
		leader.barrier()
		leader.barrier()
		s.setFree(roomForDeletes)
		if keep := leader.trailing(); keep < 3 {
			t.Errorf("a follower lacks two entries, and the log keeps %d", keep)
		}
	})
}

// Such a snapshot would take the space that deletes need, or be repeated for ever.
func TestNoSnapshotIsTakenThatFreesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		free       uint64
		finalBytes int // of the value, which had 400 KiB
	}{
		"no room to seal a segment": {700 << 10, 400 << 10},
		"no room for all replicas":  {800 << 10, 60 << 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := startReplicaSet(t, 1, defaultBudget)
			g, _ := s.elect()
			_, err := g.Admin(fsm.OwnSlots(1, shard.All))
			value := strings.Repeat("v", 400<<10)
			mustSucceed(t, err, run(g, "SET", "k", value), run(g, "SET", "k", value[:c.finalBytes]))
			before := len(g.log.Segments())
			s.setFree(c.free)
			time.Sleep(5 * time.Second)
			if segments := g.log.Segments(); g.snapshots.Newest().Index != 0 || len(segments) != before {
				t.Errorf("%s: the log has the segments %v after the snapshot %+v", name, segments, g.snapshots.Newest())
			}
		})
	}
}

// Without free space, ticks use up the log's reserve. Its lifetime must not depend on how fast clients read.
func TestReadsShareTicksWithoutFreeSpace(t *testing.T) {
	for free, shared := range map[uint64]bool{roomForFlushes: false, 0: true} {
		synctest.Test(t, func(t *testing.T) {
			s := startReplicaSet(t, 1)
			g, _ := s.elect()
			_, err := g.Admin(fsm.OwnSlots(1, shard.All))
			mustSucceed(t, err)
			for i := range 500 {
				mustSucceed(t, run(g, "SET", strconv.Itoa(i), "v", "PX", strconv.Itoa(1000+i)))
			}
			s.setFree(free)
			before := g.raft.LastIndex()
			for end := time.Now().Add(500 * time.Millisecond); time.Now().Before(end); time.Sleep(time.Millisecond) {
				if err := g.ReadIndex(t.Context(), Linearizable); err != nil {
					t.Fatal(err)
				}
			}
			if ticks := g.raft.LastIndex() - before; ticks < 60 != shared {
				t.Errorf("with %d free bytes, the reads cause %d ticks", free, ticks)
			}
		})
	}
}

// openOnDisk is openFilled with the default --min-free, on a disk with so many free MiB.
func openOnDisk(t *testing.T, values int, freeMiB uint64) (*Group, *smallDisk) {
	disk := new(smallDisk)
	disk.free.Store(freeMiB << 20)
	return openFilled(t, values, func(c *Config) { c.Log.Faults, c.Log.MinFree = disk, 128<<20 }), disk
}

// Its unused space is what ticks have when another program takes the last byte.
func TestPreallocatedSegmentStaysUntilDataIsDeleted(t *testing.T) {
	for name, remove := range map[string]func(*Group) error{
		"half of the data":      func(g *Group) error { return run(g, "DEL", "0") },
		"all before a snapshot": func(g *Group) error { return errors.Join(run(g, "FLUSHALL"), g.Snapshot()) },
	} {
		synctest.Test(t, func(t *testing.T) {
			g, disk := openOnDisk(t, 2, 1024)
			disk.free.Store(100 << 20)
			time.Sleep(5 * time.Second)
			mustSucceed(t, g.Snapshot())
			last := g.raft.LastIndex()
			time.Sleep(5 * time.Second)
			if !g.log.Preallocated() || g.raft.LastIndex() != last {
				t.Fatalf("nothing was deleted, and the log has the segments %v", g.log.Segments())
			}
			g.PauseSnapshots(time.Second)
			mustSucceed(t, remove(g))
			time.Sleep(5 * time.Second)
			if segments := g.log.Segments(); g.log.Preallocated() || len(segments) != 1 || segments[0].First <= last {
				t.Errorf("%s is deleted, and the log has the segments %v", name, segments)
			}
		})
	}
}

// A small state cannot shrink enough to count as deleted data.
func TestPreallocatedSegmentGoesIfThatEndsAFullDisk(t *testing.T) {
	for _, c := range []struct {
		freeMiB, logs uint64
		sealed        bool
	}{{120, 1, true}, {100, 1, false}, {100, 2, true}, {30, 6, false}, {30, 9, true}, {200, 9, false}} {
		synctest.Test(t, func(t *testing.T) {
			disk := new(smallDisk)
			disk.free.Store(1 << 30)
			g := openFilled(t, 2, func(config *Config) {
				config.Log.Faults, config.Log.MinFree = disk, 128<<20
				if c.logs > 1 {
					config.SealableOnDisk = func() uint64 { return c.logs * 16 << 20 }
				}
			})
			disk.free.Store(c.freeMiB << 20)
			time.Sleep(5 * time.Second)
			if segments := g.log.Segments(); g.log.Preallocated() == c.sealed || c.sealed && len(segments) != 1 {
				t.Errorf("%+v: the log has the segments %v", c, segments)
			}
		})
	}
}

// The state never shrinks, and deleting it would free too little to count.
func TestOverwrittenValuesLeaveASparseSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, disk := openOnDisk(t, 0, 200)
		for range 20 {
			mustSucceed(t, run(g, "SET", "k", strings.Repeat("v", 100<<10)))
		}
		last := g.raft.LastIndex()
		disk.free.Store(100 << 20)
		time.Sleep(5 * time.Second)
		if segments := g.log.Segments(); len(segments) != 1 || segments[0].First <= last {
			t.Errorf("the last write is entry %d, and the log has the segments %v", last, segments)
		}
	})
}

func TestIdleFollowerSealsDespiteALongCommitTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3, func(c *Config) { c.Timing = Timings["wan"] })
		leader, followers := s.elect()
		_, err := leader.Admin(fsm.OwnSlots(1, shard.All))
		mustSucceed(t, err, run(leader, "SET", "k", strings.Repeat("v", 600<<10)))
		flush := executeAt(t, leader, "FLUSHALL")
		time.Sleep(10 * time.Second)
		s.setFree(roomForDeletes)
		follower := s.running[followers[0]]
		if !follower.sealForCompaction(t.Context()) {
			t.Error("the sealing has failed")
		}
		if segments := follower.log.Segments(); segments[len(segments)-1].First <= flush {
			t.Errorf("the log has the segments %v", segments)
		}
	})
}
