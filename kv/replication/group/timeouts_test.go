package group

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// While its leader is heard, a follower's raft waits ten times as long as its timing
// says; and when the leader falls silent, it asks for votes after the time
// that its timing says, and goes by its timing from then on.
func TestFollowerIsPatientWhileItsLeaderIsHeard(t *testing.T) {
	synctest.Test(t, testFollowerIsPatientWhileItsLeaderIsHeard)
}

func testFollowerIsPatientWhileItsLeaderIsHeard(t *testing.T) {
	timing := Timing{Heartbeat: 500 * time.Millisecond, Election: 500 * time.Millisecond, Lease: 500 * time.Millisecond, Commit: time.Second}
	g, send := openFollower(t, timing)
	timeouts := func() [2]time.Duration {
		c := g.raft.ReloadableConfig()
		return [2]time.Duration{c.HeartbeatTimeout, c.ElectionTimeout}
	}
	short := [2]time.Duration{timing.Heartbeat, timing.Election}
	if got := timeouts(); got != short {
		t.Errorf("without a leader it waits for %v, want %v", got, short)
	}

	within := time.Now().Add(20 * time.Second)
	for timeouts() != [2]time.Duration{patience * timing.Heartbeat, patience * timing.Election} {
		if _, err := send(new(raft.AppendEntriesRequest)); err != nil {
			t.Fatal(err)
		}
		if time.Now().After(within) {
			t.Fatalf("with a leader it waits for %v", timeouts())
		}
	}

	for g.raft.State() != raft.Candidate {
		time.Sleep(time.Millisecond)
		if silent := time.Since(g.raft.LastContact()); silent > patience*timing.Heartbeat {
			t.Fatalf("it has asked for no votes for %v", silent)
		}
	}
	if silent := time.Since(g.raft.LastContact()); silent < timing.Heartbeat {
		t.Errorf("it asks for votes after %v", silent)
	}
	if got := timeouts(); got != short {
		t.Errorf("as a candidate it waits for %v, want %v", got, short)
	}
}

// The winner's heartbeat goroutines may read the timeout before the replica learns that it leads.
func TestCandidateHasTheUsualHeartbeatTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, timing := new(smallDisk), Timings["local"]
		disk.free.Store(1 << 30)
		g, _ := openFollower(t, timing, func(c *Config) { c.Log.Faults = disk })
		check := func(when string) {
			c := g.raft.ReloadableConfig()
			if g.raft.State() != raft.Candidate || c.HeartbeatTimeout != timing.Heartbeat || c.ElectionTimeout != maxElectionTimeout {
				t.Errorf("%s, a %v has the timeouts %v and %v", when, g.raft.State(), c.HeartbeatTimeout, c.ElectionTimeout)
			}
		}
		disk.delay.Store(int64(time.Second))
		g.termBegins(1, time.Second) // an election that fails
		g.config.Transport.Campaign()
		time.Sleep(5 * time.Second)
		disk.delay.Store(0)
		check("after failed elections")
		g.patient.Store(true) // watchLeader has seen a follower just before a handover
		g.updateTimeouts()
		check("after a late check of the leader")
	})
}
