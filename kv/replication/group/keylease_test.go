package group

import (
	"encoding/binary"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// A lease defers other nodes' writes to the leased keys, and no others. They run when it is released or expires.
func TestKeyLease(t *testing.T) { synctest.Test(t, testKeyLease) }

func testKeyLease(t *testing.T) {
	g := openAlone(t)
	defer g.Close()
	if _, err := g.Admin(fsm.OwnSlots(1, shard.All)); err != nil {
		t.Fatal(err)
	}
	ask := func(method uint8, payload []byte) {
		t.Helper()
		if _, err := ServeCall(t.Context(), func(uint32) *Group { return g }, method, payload); err != nil {
			t.Fatal(err)
		}
	}
	const sender = 7
	lease := func(seq uint64, keys ...string) {
		payload := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{0, 0, 0, 1}, sender), seq)
		if len(keys) > 0 {
			payload = resp.AppendCommand(payload, keys...)
		}
		ask(forward.CallLeaseKeys, payload)
	}
	g.lease.ttl = time.Hour
	lease(1, "a", "b")
	late, other := setProposal("a", "late"), setProposal("c", "1")
	g.Propose(late, other)
	other.Wait()
	ask(forward.CallPropose, forwardedRequest(g.Term(), sender, 1, setProposal("a", "early")))
	lease(1)
	late.Wait()
	last := NewProposal()
	last.Add(resp.AppendCommand(nil, "GET", "a"))
	g.Propose(last)
	if last.Wait(); string(last.Replies[0].Str) != "late" {
		t.Errorf("a is %q in the end", last.Replies[0].Str)
	}
	g.lease.ttl = time.Millisecond
	lease(2, "a")
	forgotten := setProposal("a", "1")
	g.Propose(forgotten)
	forgotten.Wait()
}

// A second lease waits for the first, even on other keys. The holder of an expired lease cannot end the next one.
func TestOneKeyLeaseAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := openAlone(t)
		defer g.Close()
		began := time.Now()
		releaseFirst := g.LeaseKeys(t.Context(), [][]byte{[]byte("a")})
		releaseSecond := g.LeaseKeys(t.Context(), [][]byte{[]byte("b")})
		defer releaseSecond()
		if waited := time.Since(began); waited != g.lease.ttl {
			t.Errorf("the second lease begins after %v, want %v", waited, g.lease.ttl)
		}
		releaseFirst()
		if !g.lease.held.Load() {
			t.Error("releasing the first lease has ended the second")
		}
	})
}

// Requests that wait for the lease get none from a replica that has stopped serving meanwhile.
func TestNoKeyLeaseAfterLeadershipEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		keys := [][]byte{[]byte("a")}
		leader.LeaseKeys(t.Context(), keys)
		var waiting sync.WaitGroup
		for _, id := range followers {
			waiting.Go(func() { s.running[id].Forwarder().LeaseKeys(t.Context(), keys) })
		}
		time.Sleep(time.Millisecond)
		s.must(leader.TransferLeadership(followers[0]))
		waiting.Wait()
		synctest.Wait()
		if leader.lease.held.Load() {
			t.Error("the former leader holds a lease")
		}
	})
}
