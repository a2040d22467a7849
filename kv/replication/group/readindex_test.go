package group

import (
	"bytes"
	"errors"
	"slices"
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
