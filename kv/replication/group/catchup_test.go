package group

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/fsm"
)

// appendMany commits entries one by one.
func (s *replicaSet) appendMany(leader *Group, entries int) {
	s.t.Helper()
	for range entries {
		s.must(leader.raft.Barrier(0).Error())
	}
}

// pauseAppends makes a replica leave appends with entries unanswered, until the returned function is called.
func (s *replicaSet) pauseAppends(id raft.ServerID) (resume func()) {
	g, resumed := s.running[id], make(chan struct{})
	g.config.Transport.OnAppend(func(args *raft.AppendEntriesRequest, previous time.Time) error {
		if len(args.Entries) > 0 {
			<-resumed
		}
		return g.checkAppend(args, previous)
	})
	return func() { close(resumed) }
}

// A follower gets all missing entries at once, although no new entry makes the leader send.
func TestFollowerCatchesUpWithoutWrites(t *testing.T) {
	absences := map[string]func(*replicaSet, raft.ServerID) (end func()){
		"paused": (*replicaSet).pauseAppends,
		"restarted": func(s *replicaSet, id raft.ServerID) func() {
			s.stop(id)
			time.Sleep(5 * time.Second) // raft has now chosen the entries to send when it is back
			return func() { s.start(id) }
		},
	}
	for name, absence := range absences {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startReplicaSet(t, 3)
				leader, followers := s.elect()
				end := absence(s, followers[0])
				s.appendMany(leader, 20*maxAppendEntries+1)
				end()
				time.Sleep(time.Second)
				if got, want := s.running[followers[0]].raft.LastIndex(), leader.raft.LastIndex(); got != want {
					t.Errorf("the follower has %d of %d entries", got, want)
				}
			})
		})
	}
}

// A round trip has room for a fixed number of appends, so those of a backlog must be large.
func TestPipelineSendsItsBacklogInFewAppends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const batches = 60
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		resume, g := s.pauseAppends(followers[0]), s.running[followers[0]]
		s.appendMany(leader, batches*maxAppendEntries)
		var appends atomic.Int64
		g.config.Transport.OnAppend(func(args *raft.AppendEntriesRequest, previous time.Time) error {
			if len(args.Entries) >= maxAppendEntries {
				appends.Add(1)
				time.Sleep(time.Millisecond)
			}
			return g.checkAppend(args, previous)
		})
		resume()
		time.Sleep(time.Second)
		if got, want := g.raft.LastIndex(), leader.raft.LastIndex(); got != want || appends.Load() > batches/4 {
			t.Errorf("the follower has got %d of %d entries in %d appends", got, want, appends.Load())
		}
	})
}

// appendLarge appends entries of 3 kB. They are barriers with a padding, so the state machine ignores them.
func appendLarge(leader *Group, entries int) (last raft.ApplyFuture) {
	for range entries {
		last = leader.raft.ApplyLog(raft.Log{Data: append(fsm.AppendHeader(nil, fsm.Barrier, 0), make([]byte, 3000)...)}, 0)
	}
	return last
}

// The follower has a conflicting tail, so the leader's first appends are refused.
func TestAppendsGrowWithTheSpeedOfTheLink(t *testing.T) {
	for name, link := range map[string]struct {
		perEntry time.Duration
		large    bool
	}{"wide": {0, true}, "250 kB/s": {12 * time.Millisecond, false}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startReplicaSet(t, 3)
				old, followers := s.elect()
				common := old.raft.LastIndex()
				s.stop(followers...)
				appendLarge(old, 5)
				time.Sleep(time.Second)
				s.stop(old.Replica())
				s.start(followers[0])
				s.start(followers[1])
				leader, _ := s.elect()
				s.must(appendLarge(leader, 10*maxAppendEntries).Error())
				s.must(leader.raft.LeadershipTransfer().Error()) // the next leader knows nothing of the follower
				leader, _ = s.elect()
				s.start(old.Replica())
				g := s.running[old.Replica()]
				var largest, refused atomic.Int64
				g.config.Transport.OnAppend(func(args *raft.AppendEntriesRequest, previous time.Time) error {
					entries := int64(len(args.Entries))
					largest.Store(max(largest.Load(), entries))
					if args.PrevLogEntry > common && args.PrevLogEntry <= common+5 {
						refused.Store(max(refused.Load(), entries))
					}
					time.Sleep(time.Duration(entries) * link.perEntry)
					return g.checkAppend(args, previous)
				})
				time.Sleep(40 * time.Second)
				if got, want := g.raft.LastIndex(), leader.raft.LastIndex(); got != want {
					t.Fatalf("the follower has %d of %d entries", got, want)
				}
				if refused.Load() != maxAppendEntries || largest.Load() > 2*maxAppendEntries != link.large {
					t.Errorf("the largest append has %d entries, the largest refused one %d", largest.Load(), refused.Load())
				}
			})
		})
	}
}

// A backlog continues an append without a gap up to the end of the log, but only to a member.
func TestBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 4)
		leader, followers := s.elect()
		s.must(leader.RemoveReplica(t.Context(), followers[0]))
		s.appendMany(leader, 4*maxAppendEntries)
		end, term := leader.raft.LastIndex(), leader.Term()
		// reach returns the last index that a peer is sent after a full append that ends at an index.
		reach := func(peer raft.ServerID, last uint64) uint64 {
			sent := &raft.AppendEntriesRequest{Term: term, Entries: leader.readBatch(last-maxAppendEntries+1, last)}
			for next := range leader.backlog(peer, sent) {
				if next.PrevLogEntry != last || next.PrevLogTerm != term || next.Entries[0].Index != last+1 {
					t.Errorf("after entry %d comes %+v", last, next)
				}
				last += uint64(len(next.Entries))
			}
			return last
		}

		for _, missing := range []uint64{0, 1, maxAppendEntries - 1, maxAppendEntries, maxAppendEntries + 1, 2 * maxAppendEntries} {
			if got := reach(followers[1], end-missing); got != end {
				t.Errorf("a backlog of %d entries ends at %d, not at %d", missing, got, end)
			}
		}
		if reach(followers[0], end-1) == end {
			t.Error("the removed member gets a backlog")
		}
	})
}

// A batch ends with the entry that fills it, so a backlog of large entries needs little memory.
func TestBacklogOfLargeEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 1)
		leader, _ := s.elect()
		first := leader.raft.LastIndex() + 1
		s.must(leader.raft.Shutdown().Error()) // the entries are only read, not applied
		for i, size := range []int{maxEntryBytes - 1, 1, maxEntryBytes + 1, 1} {
			s.must(leader.log.StoreLog(&raft.Log{Index: first + uint64(i), Term: leader.Term(), Data: make([]byte, size)}))
		}
		for offset, want := range []int{2, 2, 1, 1} {
			if got := len(leader.readBatch(first+uint64(offset), first+3)); got != want {
				t.Errorf("the batch from entry %d on has %d entries, not %d", offset, got, want)
			}
		}
	})
}

// Raft may read the log and send once more after it has stepped down, when the log can be that of a later leader.
func TestFormerLeaderSendsNoEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		last := leader.raft.LastIndex()
		late := &raft.AppendEntriesRequest{Term: leader.Term(), LeaderCommitIndex: last, Entries: leader.readBatch(last, last)}
		s.must(leader.raft.LeadershipTransfer().Error())
		time.Sleep(time.Second)
		peer, _ := leader.server(followers[0])
		err := leader.config.Transport.AppendEntries(peer.ID, peer.Address, late, new(raft.AppendEntriesResponse))
		if !errors.Is(err, raft.ErrLeadershipLost) {
			t.Errorf("the append was sent: %v", err)
		}
	})
}
