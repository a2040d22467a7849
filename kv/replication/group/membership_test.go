package group

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// An idle leader's log ends one entry behind that of a stuck replica.
func TestStuckReplicaHasNotCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, _ := s.elect()
		learner := s.addNonvoter(leader)
		heal := s.loseEntries(learner)
		s.appendMany(leader, 1)
		if !leader.CaughtUp(learner) {
			t.Error("it must have an entry that is brand new")
		}
		time.Sleep(leader.config.Timing.usualLag() + time.Millisecond)
		if leader.CaughtUp(learner) {
			t.Error("it has caught up, although it only answers heartbeats")
		}
		heal()
		time.Sleep(15 * time.Second) // raft backs off
		if !leader.CaughtUp(learner) {
			t.Error("it has not caught up with the whole log")
		}
	})
}

func TestReplicaWithSlowDiskCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, _ := s.elect()
		learner := s.addNonvoter(leader)
		g := s.running[learner]
		g.config.Transport.OnAppend(func(args *raft.AppendEntriesRequest, previous time.Time) error {
			if len(args.Entries) > 0 && args.Entries[len(args.Entries)-1].Index > g.raft.LastIndex() {
				time.Sleep(1500 * time.Millisecond)
			}
			return g.checkAppend(args, previous)
		})
		caughtUp := false
		for write := range 30 {
			s.appendMany(leader, 1)
			time.Sleep(500 * time.Millisecond)
			caughtUp = caughtUp || write >= 15 && leader.CaughtUp(learner)
		}
		if !caughtUp {
			t.Error("under steady writes it never counts as caught up")
		}
		time.Sleep(5 * time.Second) // for its last append
	})
}

// A replica that does not answer gets no vote, whatever it answered before: the group
// would need it for its quorum from that moment on. The group goes on as it was.
func TestPromoteAsksWhetherItLives(t *testing.T) { synctest.Test(t, testPromoteAsksWhetherItLives) }

func testPromoteAsksWhetherItLives(t *testing.T) {
	g := openAlone(t)
	defer g.Close()
	silent := raft.ServerAddress(listenTransport(t, "n2").Addr()) // nobody has the replica there
	if err := g.AddNonvoter(t.Context(), "n2.1", silent); err != nil {
		t.Fatal(err)
	}
	// It had caught up when it died.
	g.acks.record("n2.1", g.Term(), g.config.Now(), g.raft.LastIndex())
	if !g.CaughtUp("n2.1") {
		t.Fatal("it has not caught up")
	}
	time.Sleep(time.Millisecond) // so that the answer is older than the request
	if err := g.Promote(t.Context(), "n2.1"); err == nil {
		t.Error("it has a vote")
	}
	if s, _ := g.server("n2.1"); s.Suffrage != raft.Nonvoter {
		t.Errorf("raft counts on %+v", s)
	}
	if _, err := g.SettledServers(); err != nil {
		t.Errorf("the group does not go on: %v", err)
	}
}
