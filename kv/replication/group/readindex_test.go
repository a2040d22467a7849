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

func (s *losingSink) send(batch []*Proposal) inflightBatch {
	if s.loses {
		return inflightBatch{outcome: func() (any, error) { return nil, raft.ErrLeadershipLost }, ended: func(any, error) {}}
	}
	s.loses = slices.ContainsFunc(batch, func(p *Proposal) bool { return bytes.Contains(p.Commands, []byte("value")) })
	return s.proposalSink.send(batch)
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
		r := newReader(readTimeout, func(context.Context) (err kv.ReplyError) {
			if deposed.Load() {
				err = kv.ErrNoLeader
			}
			time.Sleep(time.Second)
			return err
		})
		defer r.close()
		go r.join(t.Context())
		synctest.Wait()
		deposed.Store(true)
		if err := r.join(t.Context()); err != kv.ErrNoLeader {
			t.Errorf("the read has the result of a round that began before it: %q", err)
		}
	})
}

func TestReadNeedsNewAnswersOfAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		readers := []*Group{leader, s.running[followers[0]]}
		for _, g := range readers {
			s.must(g.ReadIndex(t.Context(), Linearizable))
		}
		leader.config.Transport.OnAck(func(raft.ServerID, uint64, time.Time, uint64) {}) // raft still gets the answers, and leads on
		time.Sleep(time.Millisecond)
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

		s.disks[leader.Replica()].delay.Store(int64(100 * time.Millisecond)) // the leader applies only entries that it has stored
		leader.Propose(setProposal("a", "1"))
		time.Sleep(10 * time.Millisecond)
		commit, before := leader.raft.CommitIndex(), leader.fsm.Applied()
		s.must(leader.ReadIndex(t.Context(), Linearizable))
		if after := leader.fsm.Applied(); before >= commit || after < commit {
			t.Errorf("the leader has applied %d before the read and %d after it, want it to reach %d meanwhile", before, after, commit)
		}
	})
}
