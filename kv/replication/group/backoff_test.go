package group

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func (s *replicaSet) slowDisks(delay time.Duration) {
	for _, disk := range s.disks {
		disk.delay.Store(int64(delay))
	}
}

// awaitServing returns the leader that has committed an entry within a limit.
func (s *replicaSet) awaitServing(limit time.Duration) *Group {
	s.t.Helper()
	for began := time.Now(); time.Since(began) < limit; time.Sleep(10 * time.Millisecond) {
		for _, g := range s.running {
			if g.Serving() {
				s.t.Logf("a leader serves after %v", time.Since(began))
				return g
			}
		}
	}
	s.t.Fatalf("no leader serves within %v", limit)
	return nil
}

func wantUsualTimeouts(t *testing.T, g *Group) {
	t.Helper()
	usual := Timings["local"]
	if c := g.raft.ReloadableConfig(); c.HeartbeatTimeout != usual.Heartbeat || c.ElectionTimeout != usual.Election {
		t.Errorf("%s has the timeouts %v and %v", g.config.Replica, c.HeartbeatTimeout, c.ElectionTimeout)
	}
}

func TestElectionsEndOnSlowDisks(t *testing.T) {
	for _, voters := range []int{3, 5} {
		for _, delay := range []time.Duration{200 * time.Millisecond, time.Second} {
			t.Run(fmt.Sprint(voters, " voters at ", delay), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := startReplicaSet(t, voters)
					defer s.slowDisks(0)
					old, _ := s.elect()
					s.stop(old.config.Replica)
					s.slowDisks(delay)
					s.awaitServing(2 * time.Minute) // raft draws its own random timeouts, so votes may split several times
				})
			})
		}
	}
}

func TestTimeoutsReturnAfterALongFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		old, survivors := s.elect()
		s.stop(old.config.Replica)
		s.slowDisks(6 * time.Second) // no election can end
		time.Sleep(3 * time.Minute)
		for _, g := range s.running {
			if got := g.raft.ReloadableConfig().ElectionTimeout; got != maxElectionTimeout {
				t.Errorf("%s has the election timeout %v", g.config.Replica, got)
			}
		}
		s.slowDisks(0)
		leader := s.awaitServing(15 * time.Second)
		wantUsualTimeouts(t, leader)

		// The last replica fails one pre-vote after the other.
		s.stop(leader.config.Replica)
		time.Sleep(time.Minute)
		for _, id := range survivors {
			if g := s.running[id]; g != nil {
				wantUsualTimeouts(t, g)
			}
		}
	})
}

func TestShortTermsWithLeadersAreNoFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, send := openFollower(t, Timings["local"])
		for term := range uint64(10) {
			if _, err := send(&raft.AppendEntriesRequest{Term: 100 + term}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		wantUsualTimeouts(t, g)
	})
}

func TestBackoffGrowsAndResets(t *testing.T) {
	var b electionBackoff
	timing := Timings["local"]
	want := func(heartbeats, elections int) {
		t.Helper()
		h, e := b.timeouts(timing)
		if h != time.Duration(heartbeats)*timing.Heartbeat || e != time.Duration(elections)*timing.Election {
			t.Fatalf("the timeouts are %v and %v, want %d and %d times the usual ones", h, e, heartbeats, elections)
		}
	}
	term := uint64(0)
	fail := func(times int, write time.Duration, scripted bool) {
		for range times {
			term++
			b.termBegins(timing, term, write, scripted)
		}
	}
	fail(10, 0, true)
	want(1, 1)
	fail(10, 0, false) // votes get lost
	want(1, 2)
	b.voteAnswered(2 * timing.Election)
	fail(1, 0, false)
	want(1, 4)
	fail(10, 0, false)
	b.leaderSeen(term - 1) // a late heartbeat
	want(4, 8)
	b.leaderSeen(term)
	want(1, 1)
	fail(1, 3*timing.Election, true)
	want(1, 12)
	fail(1, 0, false) // the disk has recovered
	want(2, 2)
	b.leaderSeen(term + 1) // a heartbeat arrives before its term is stored
	fail(1, 3*timing.Election, false)
	want(1, 1)
}

// Only the replica with the fast disk has the newest entry, so it must wait for the slow voter.
func TestFastCandidateWaitsForASlowVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		defer s.slowDisks(0)
		old, followers := s.elect()
		heal := s.loseEntries(followers[0])
		old.barrier()
		s.stop(old.config.Replica)
		synctest.Wait()
		heal()
		s.disks[followers[0]].delay.Store(int64(time.Second))
		if leader := s.awaitServing(time.Minute); leader.config.Replica != followers[1] {
			t.Errorf("%s leads", leader.config.Replica)
		}
	})
}
