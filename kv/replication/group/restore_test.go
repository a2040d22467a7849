package group

import (
	"context"
	"errors"
	"os"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/snapshot"
)

// A counter shows every entry that a replica has lost or applied twice.
func TestWritesSurviveSnapshotsAndRestarts(t *testing.T) {
	withThreeVoters(t, func(s *replicaSet, leader, follower, other *Group) {
		count, id := 0, follower.Replica()
		incrementEverywhere := func() {
			s.t.Helper()
			for _, g := range s.running {
				p := NewProposal()
				p.Add(resp.AppendCommand(nil, "INCR", "n"))
				g.Forwarder().Propose(p)
				p.Wait()
				count++
				if p.Replies[0].Int != int64(count) {
					s.t.Fatalf("increment %d at %s returns %s", count, g.Replica(), p.Replies[0])
				}
			}
			s.expectCounter(count)
		}
		restartAll := func() {
			ids := []raft.ServerID{leader.Replica(), id, other.Replica()}
			s.stop(ids...)
			for _, id := range ids {
				s.start(id)
			}
			s.elect()
			s.expectCounter(count)
		}
		incrementEverywhere()
		s.must(follower.Snapshot())
		s.stop(id)
		incrementEverywhere()
		s.appendMany(leader, minTrailing)
		incrementEverywhere()
		s.must(leader.Compact())
		s.start(id)
		time.Sleep(15 * time.Second)
		if s.running[id].SnapshotReceivedMS() == 0 {
			s.t.Fatal("the follower has installed no snapshot")
		}
		s.expectCounter(count)
		incrementEverywhere()
		restartAll() // from an own snapshot, from an installed one, and from the log alone
		incrementEverywhere()
		for _, g := range s.running {
			s.must(g.Compact())
		}
		restartAll() // without entries after the snapshot
		incrementEverywhere()
	})
}

func (s *replicaSet) expectCounter(want int) {
	s.t.Helper()
	for id, g := range s.running {
		s.must(errors.Join(g.ReadIndex(s.t.Context(), Linearizable), g.Diverged()))
		g.ViewIgnoringLocks(func(st *store.Store) {
			if it, _ := st.Get([]byte("n")); string(it.Value) != strconv.Itoa(want) {
				s.t.Errorf("%s reads %q, want %d", id, it.Value, want)
			}
		})
	}
}

func TestDamagedSnapshotFailsTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _, _ := follow(t, 5)
		newest := g.snapshots.Newest()
		if err := errors.Join(g.Close(), os.WriteFile(newest.Path, make([]byte, newest.Size), 0o600)); err != nil {
			t.Fatal(err)
		}
		config, _ := followerConfig(t, Timings["wan"])
		config.Dir, config.Fatal = g.config.Dir, func(error) {}
		g, err := Open(config)
		if err == nil {
			g.Close()
		}
		if !errors.Is(err, snapshot.ErrDamaged) {
			t.Errorf("it opens: %v", err)
		}
	})
}

// The state is incomplete, and Raft would compact the log that has the rest.
func TestNoSnapshotAfterAFailedReplay(t *testing.T) {
	machine := &durableFSM{FSM: fsm.New(fsm.Options{Group: 1}), replay: newReplay()}
	machine.replay.finish(os.ErrClosed)
	if _, err := machine.Snapshot(); !errors.Is(err, os.ErrClosed) {
		t.Errorf("a snapshot is taken: %v", err)
	}
}

// The follower is in term 100, has the entries 4 to 10 and has applied those up to 5.
func TestSnapshotsThatDoNotReachRaft(t *testing.T) {
	for name, c := range map[string]struct {
		term, index, lastTerm   uint64
		busy, success, diverged bool
	}{
		"of compacted entries":            {term: 100, index: 3, lastTerm: 100, success: true},
		"of the last entry":               {term: 100, index: 10, lastTerm: 100, success: true},
		"of an unknown leader":            {term: 101, index: 7, lastTerm: 100},
		"against an applied entry":        {term: 100, index: 5, lastTerm: 99, diverged: true},
		"canceled during an own snapshot": {term: 100, index: 20, lastTerm: 100, busy: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, _, _ := follow(t, 5, func(c *Config) { c.Diverged = func() {} })
			if err := g.log.DeleteRange(1, 3); err != nil {
				t.Fatal(err)
			}
			if c.busy {
				g.snapshotting.tryLockOwn(nil)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			err := g.install(ctx, &raft.InstallSnapshotRequest{Term: c.term, LastLogIndex: c.index, LastLogTerm: c.lastTerm}, func() error {
				t.Errorf("a snapshot %s is installed", name)
				return nil
			})
			if _, last := g.log.Bounds(); (err == nil) != c.success || (g.Diverged() != nil) != c.diverged || last != 10 {
				t.Errorf("a snapshot %s: %v; divergence %v; the log ends at %d", name, err, g.Diverged(), last)
			}
		})
	}
}
