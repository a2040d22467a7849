package group

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/tests/cluster"
)

// openWithUnresponsivePeer opens a replica that leads alone, and adds a member that takes all and answers nothing.
func openWithUnresponsivePeer(t *testing.T, change ...func(*Config)) *Group {
	t.Helper()
	g := openAloneIn(t, t.TempDir(), change...)
	t.Cleanup(func() { g.Close() })
	deaf := listenTransport(t, "n2")
	deaf.Group(1, "n2.1") // whose messages nobody reads
	if err := g.AddNonvoter(t.Context(), "n2.1", raft.ServerAddress(deaf.Addr())); err != nil {
		t.Fatal(err)
	}
	g.barrier() // which it lacks
	return g
}

// Leadership is not transferred to a replica that lacks an entry, and the group keeps serving: raft would wait for the
// target, and never accept an entry again.
func TestTransferNeedsCompleteLog(t *testing.T) { synctest.Test(t, testTransferNeedsCompleteLog) }

func testTransferNeedsCompleteLog(t *testing.T) {
	g := openWithUnresponsivePeer(t)
	term := g.Term()
	for range 4 {
		g.acks.record("n2.1", term, time.Now(), g.raft.LastIndex()-1)
		if err := g.TransferLeadership("n2.1"); err == nil {
			t.Fatal("a replica that lacks an entry was handed the lead")
		}
		if g.Term() != term {
			t.Fatal("the leader stops serving for one that cannot take over")
		}
	}
	if got := g.barrier(); got != term {
		t.Errorf("a write is in term %d, not %d", got, term)
	}
}

// A leader that takes no entries and cannot hand over ends its node, so that another one leads.
// It runs in real time: the bug of raft that it provokes leaves goroutines blocked, which a synctest bubble refuses.
func TestStuckLeaderEndsItsNode(t *testing.T) {
	told := make(chan error, 1)
	g := openWithUnresponsivePeer(t, func(c *Config) {
		c.Timing.Heartbeat, c.Timing.Election, c.Timing.Lease = 50*time.Millisecond, 50*time.Millisecond, 50*time.Millisecond
		c.Fatal = func(err error) { told <- err }
	})
	// Past the rule that keeps this from happening, until raft hands over for ever.
	for since := time.Now(); time.Since(since) < 10*g.config.Timing.Election; {
		if err := g.raft.LeadershipTransferToServer("n2.1", "").Error(); !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			since = time.Now()
		}
	}
	g.serve(0)
	g.askResume()
	select {
	case err := <-told:
		if !errors.Is(err, errStuck) {
			t.Errorf("it ends because %v", err)
		}
	case <-time.After(cluster.Patience):
		t.Error("it goes on without being able to")
	}
}

// An idle group must not pay with an election for each offer to a replica that is too slow to win one.
func TestSlowReplicaIsNotHandedTheLead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		slow := followers[0]
		s.disks[slow].delay.Store(int64(700 * time.Millisecond))
		term := leader.barrier()
		for range 3 {
			time.Sleep(10 * time.Second)
			if err := leader.OfferLeadership(slow); err == nil || leader.Term() != term {
				t.Fatalf("the transfer has begun: %v", err)
			}
		}
		time.Sleep(time.Second)
		s.slowDisks(0)
		s.must(leader.OfferLeadership(slow))
	})
}

func TestLeaderServesFromItsBarrierUntilItStepsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		old, followers := s.elect()
		heal := s.loseEntries(followers...)
		s.stop(old.Replica())
		leader := s.awaitElection()
		time.Sleep(proposeTimeout + time.Second)
		if leader.Serving() {
			t.Error("the leader serves, although its barrier has timed out")
		}
		heal()
		s.awaitServing(time.Minute)
		leader, followers = s.elect()
		s.stop(followers...)
		time.Sleep(4 * leader.config.Timing.Lease)
		if leader.Serving() {
			t.Errorf("a replica without a quorum serves as %v", leader.raft.State())
		}
	})
}

func TestLeaderStopsServingBeforeATransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		s.must(leader.awaitWhole(followers[0]))
		s.disks[followers[0]].delay.Store(int64(50 * time.Millisecond)) // delays the new term
		transferred := make(chan error, 1)
		go func() { transferred <- leader.TransferLeadership(followers[0]) }()
		synctest.Wait()
		if !leader.leading() || leader.Serving() {
			t.Errorf("during the transfer the replica is %v, and serves in term %d", leader.raft.State(), leader.Term())
		}
		s.slowDisks(0)
		s.must(<-transferred)
	})
}

// Raft sends a leader's first heartbeat after a tenth of the heartbeat timeout. With a follower's long timeout the lease ends first.
func TestSuccessorLeadsWithTheUsualTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		time.Sleep(time.Second + time.Millisecond) // between two checks of watchLeader
		next := s.running[followers[0]]
		s.must(leader.TransferLeadership(followers[0]))
		synctest.Wait()
		if got := next.raft.ReloadableConfig().HeartbeatTimeout; !next.leading() || got != next.config.Timing.Heartbeat {
			t.Errorf("the successor is %v, with a heartbeat timeout of %v", next.raft.State(), got)
		}
	})
}
