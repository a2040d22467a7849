package group

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// losingSink loses its leadership with every entry after the one that contains "value".
type losingSink struct {
	proposalSink
	loses bool
}

func (s *losingSink) send(term uint64, batch []*Proposal) inflightBatch {
	if s.loses {
		return inflightBatch{outcome: func() (any, error) { return nil, raft.ErrLeadershipLost }, ended: func(any, error) {}}
	}
	s.loses = slices.ContainsFunc(batch, func(p *Proposal) bool { return bytes.Contains(p.Commands, []byte("value")) })
	return s.proposalSink.send(term, batch)
}

// A read that cannot wait for a key to expire was not done, and says so: nothing about it is
// uncertain.
func TestReadsFailDefinitely(t *testing.T) { synctest.Test(t, testReadsFailDefinitely) }

func testReadsFailDefinitely(t *testing.T) {
	g := openAlone(t)
	defer g.Close()
	g.proposer.to = &losingSink{proposalSink: g.proposer.to}
	if _, err := g.Admin(fsm.OwnSlots(1, shard.All)); err != nil {
		t.Fatal(err)
	}
	p := NewProposal()
	p.Add(resp.AppendCommand(nil, "SET", "key", "value", "PX", "300"))
	g.Propose(p)
	p.Wait()
	if err := p.Replies[0].Err(); err != nil {
		t.Fatal(err)
	}
	var err error
	for start := time.Now(); err == nil && time.Since(start) < 10*time.Second; time.Sleep(time.Millisecond) { // until the key is due
		err = g.ReadIndex(t.Context(), Linearizable)
	}
	if reply := kv.ReplyError(""); !errors.As(err, &reply) || reply.Uncertain() {
		t.Errorf("a read fails with %v", err)
	}
}

func TestReadWaitsForTheNextRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var deposed atomic.Bool
		r := newReader(readTimeout, func(context.Context) (round roundResult) {
			if deposed.Load() {
				round.err = kv.ErrNoLeader
			}
			time.Sleep(time.Second)
			return round
		})
		defer r.close()
		go r.join(t.Context())
		synctest.Wait()
		deposed.Store(true)
		if err := r.join(t.Context()).err; err != kv.ErrNoLeader {
			t.Errorf("the read has the result of a round that began before it: %q", err)
		}
	})
}

// failRounds hides the followers' answers from a leader's rounds. Raft still gets them, and leads on.
func failRounds(leader *Group) {
	leader.config.Transport.OnAck(func(raft.ServerID, uint64, time.Time, uint64) {})
	time.Sleep(time.Millisecond)
}

func TestReadNeedsNewAnswersOfAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 5)
		leader, followers := s.elect()
		readers := []*Group{leader, s.running[followers[0]]}
		for _, g := range readers {
			s.must(g.ReadIndex(t.Context(), Linearizable))
		}
		failRounds(leader)
		for _, g := range readers {
			if err := g.ReadIndex(t.Context(), Linearizable); err == nil {
				t.Errorf("%s reads, although no answer has confirmed the leader %s", g.Replica(), leader.Replica())
			}
		}
	})
}

func TestReadWaitsUntilItsIndexIsApplied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		s.loseEntries(followers[0])
		_, err := leader.Admin(fsm.OwnSlots(1, shard.All))
		s.must(err)
		for _, mode := range []ReadMode{Prompt, Linearizable} {
			if err := s.running[followers[0]].ReadIndex(t.Context(), mode); !errors.Is(err, kv.ErrNotReady) {
				t.Errorf("mode %d on a follower that lacks a write: %v", mode, err)
			}
		}
	})
}

// One follower has applied a write, and may have shown it, before the leader and the other follower have.
func TestReadWaitsForTheLeadersStateMachine(t *testing.T) {
	withThreeVoters(t, func(s *replicaSet, leader, behind, ahead *Group) {
		s.loseEntries(behind.Replica())
		resume := make(chan struct{})
		defer close(resume)
		leader.state.advanced = func() { <-resume }
		leader.raft.Apply(fsm.AppendHeader(nil, fsm.Barrier, 0), 0) // the state machine stops after it
		time.Sleep(10 * time.Millisecond)
		leader.Propose(setProposal("a", "1"))
		time.Sleep(10 * time.Millisecond)
		leader.TellCommit()
		time.Sleep(10 * time.Millisecond)
		if ahead.fsm.LastEffect() <= leader.fsm.Applied() {
			s.t.Fatal("the follower is not ahead of the leader")
		}
		for _, g := range []*Group{behind, leader} {
			if g.ReadIndex(s.t.Context(), Linearizable) == nil {
				s.t.Errorf("%s reads without a write that %s has applied", g.Replica(), ahead.Replica())
			}
		}
	})
}

func TestReadDoesNotWaitForTheLeadersDisk(t *testing.T) {
	withThreeVoters(t, func(s *replicaSet, leader, follower, other *Group) {
		s.disks[leader.Replica()].delay.Store(int64(200 * time.Millisecond))
		write := setProposal("a", "1")
		leader.Propose(write)
		time.Sleep(10 * time.Millisecond)
		leader.TellCommit()
		time.Sleep(10 * time.Millisecond)
		unsynced := leader.raft.CommitIndex()
		for _, g := range []*Group{leader, follower, other} {
			s.must(g.ReadIndex(s.t.Context(), Linearizable))
			if synced := leader.log.Durable(); max(synced, g.fsm.Applied()) >= unsynced {
				s.t.Errorf("%s reads at %d, the leader has synced %d; want both below %d", g.Replica(), g.fsm.Applied(), synced, unsynced)
			}
		}
		write.Wait()
		s.slowDisks(0)
	})
}
