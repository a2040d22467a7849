package group

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// waitingPlaces each keep a write of the key "hot" waiting at the leader until release is called.
var waitingPlaces = map[string]func(*testing.T, *Group) (release func()){
	"key lease": func(t *testing.T, g *Group) func() {
		return g.LeaseKeys(t.Context(), [][]byte{[]byte("hot")})
	},
	"transaction": func(t *testing.T, g *Group) func() {
		step := func(s fsm.Step) {
			if reply := g.Step(t.Context(), s.Encode(), Admission{}); reply.Err() != nil {
				t.Error(reply.Err())
			}
		}
		step(fsm.Step{ID: fsm.TxID{Term: 1, Seq: 1}, Prepare: true, Effects: [][][]byte{{[]byte("DEL"), []byte("hot")}}})
		return func() { step(fsm.Step{ID: fsm.TxID{Term: 1, Seq: 2}}) }
	},
	"handover": func(_ *testing.T, g *Group) func() { return g.proposer.hold(time.Second) },
}

// A follower sends its next request while the first still waits only if it has answered the first with UNCERTAIN. The request of
// another follower must not cancel a waiting write.
func TestWaitingWriteKeepsItsOrder(t *testing.T) {
	for place, block := range waitingPlaces {
		t.Run(place, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := openAlone(t)
				defer g.Close()
				if _, err := g.Admin(fsm.OwnSlots(1, shard.All)); err != nil {
					t.Fatal(err)
				}
				if err := g.Raise(agreed.TransactionsLevel); err != nil {
					t.Fatal(err)
				}
				var requests sync.WaitGroup
				send := func(sender, seq uint64, words ...string) {
					p := NewProposal()
					p.Add(resp.AppendCommand(nil, words...))
					request := forwardedRequest(g.Term(), sender, seq, p)
					requests.Go(func() {
						if _, err := ServeCall(t.Context(), func(uint32) *Group { return g }, forward.CallPropose, request); err != nil {
							t.Error(err)
						}
					})
					time.Sleep(time.Millisecond)
				}
				release := block(t, g)
				send(7, 1, "MSET", "hot", "0", "x", "first")
				send(8, 1, "MSET", "hot", "0", "y", "other")
				send(7, 2, "SET", "x", "second")
				release()
				requests.Wait()
				for key, want := range map[string]string{"x": "second", "y": "other"} {
					p := NewProposal()
					p.Add(resp.AppendCommand(nil, "GET", key))
					g.Propose(p)
					p.Wait()
					if got := string(p.Replies[0].Str); got != want {
						t.Errorf("%s is %q, want %q", key, got, want)
					}
				}
			})
		})
	}
}

// A follower gives its request up, with UNCERTAIN, soon after it hears of the next leader. The definite error must arrive before.
func TestDeferredWriteIsRefusedWhenLeadershipEnds(t *testing.T) {
	for _, place := range []string{"key lease", "transaction"} {
		t.Run(place, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startReplicaSet(t, 3)
				leader, followers := s.elect()
				_, err := leader.Admin(fsm.OwnSlots(1, shard.All))
				s.must(err)
				s.must(leader.Raise(agreed.TransactionsLevel))
				waitingPlaces[place](t, leader)
				p := setProposal("hot", "1")
				s.running[followers[0]].Forwarder().Propose(p)
				time.Sleep(time.Millisecond)
				began := time.Now()
				s.must(leader.TransferLeadership(followers[1]))
				transferred := time.Since(began)
				p.Wait()
				if got, took := string(p.Replies[0].Str), time.Since(began); got != string(kv.ErrNoLeader) || took > transferred {
					t.Errorf("after %v: %s; the transfer took %v", took, got, transferred)
				}
			})
		})
	}
}
