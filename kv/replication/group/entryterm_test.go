package group

import (
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// A leader stalls behind its check of a proposal's term, and is deposed and elected again. The sender has retried by then.
func TestEntryOfAnEarlierTermIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		_, err := leader.Admin(fsm.OwnSlots(1, shard.All))
		s.must(err)
		s.must(leader.Raise(agreed.OutcomeLevel))
		other, stall, p := s.running[followers[0]], make(chan struct{}), setProposal("a", "1")
		p.within = leader.Term()
		p.Valid = func() bool { <-stall; return true }
		leader.Propose(p)
		for _, hop := range [][2]*Group{{leader, other}, {other, leader}} {
			time.Sleep(time.Second)
			to, _ := hop[0].server(hop[1].Replica())
			s.must(hop[0].raft.LeadershipTransferToServer(to.ID, to.Address).Error())
		}
		time.Sleep(time.Second)
		close(stall)
		p.Wait()
		time.Sleep(time.Second)
		if p.failure != kv.ErrNoLeader || leader.fsm.Keys()+other.fsm.Keys() != 0 || !leader.Serving() {
			t.Errorf("a proposal of term %d was applied in term %d: %q", p.within, p.term, p.failure)
		}
	})
}
