package group

import (
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

func TestFollowerIsInSyncOnlyJustAfterAReadIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		_, err := leader.Admin(fsm.OwnSlots(1, shard.All))
		s.must(err)
		g := s.running[followers[0]]
		want := func(inSync bool, when string) {
			t.Helper()
			synctest.Wait()
			if g.InSync() != inSync {
				t.Fatalf("%s, InSync is %t", when, !inSync)
			}
		}
		write := func() {
			p := setProposal("k", "v")
			g.Forwarder().Propose(p)
			p.Wait()
		}
		want(false, "before a read index")
		s.must(g.ReadIndex(t.Context(), Linearizable))
		write()
		want(true, "after a read index and a write")
		time.Sleep(inSyncFor)
		want(false, "later")

		s.must(g.ReadIndex(t.Context(), Linearizable))
		s.loseEntries(followers[0])
		write()
		want(false, "without its own write")

		g = s.running[followers[1]]
		s.must(g.ReadIndex(t.Context(), Linearizable))
		want(true, "at the other follower")
		s.stop(leader.Replica())
		write()
		want(false, "after a failed write")
	})
}
