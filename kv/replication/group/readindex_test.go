package group

import (
	"bytes"
	"errors"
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

// lostEntry is the future of an entry whose leader has lost its leadership meanwhile.
type lostEntry struct{ raft.ApplyFuture }

func (lostEntry) Error() error { return raft.ErrLeadershipLost }

// A read that cannot wait for a key to expire was not done, and says so: nothing about it is
// uncertain.
func TestReadsFailDefinitely(t *testing.T) { synctest.Test(t, testReadsFailDefinitely) }

func testReadsFailDefinitely(t *testing.T) {
	g := openAlone(t)
	defer g.Close()
	var loses atomic.Bool
	entries := g.proposer.to.(*entryBuilder)
	apply := entries.apply
	entries.apply = func(entry []byte, traced bool, timeout time.Duration) raft.ApplyFuture {
		if loses.Load() {
			return lostEntry{}
		}
		loses.Store(bytes.Contains(entry, []byte("value"))) // all behind the SET
		return apply(entry, traced, timeout)
	}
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
