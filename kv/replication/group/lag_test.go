package group

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/tests/cluster"
)

// A follower stores what its leader sends, and says so, however far its state machine is
// behind. That catches up when it can, at the latest with the leader's next word.
func TestSlowStateMachineHoldsUpNoAppends(t *testing.T) {
	synctest.Test(t, testSlowStateMachineHoldsUpNoAppends)
}

func testSlowStateMachineHoldsUpNoAppends(t *testing.T) {
	const entries, within = 300, cluster.Patience
	g, send := openFollower(t, Timings["wan"])
	if err := g.replay.wait(); err != nil {
		t.Fatal(err)
	}
	release := holdState(g)

	last, lastTerm := uint64(1), uint64(1) // of the entry with the founders
	stored := make(chan error, 1)
	go func() {
		for range entries {
			answer, err := send(&raft.AppendEntriesRequest{PrevLogEntry: last, PrevLogTerm: lastTerm, LeaderCommitIndex: last, Entries: []*raft.Log{
				{Index: last + 1, Term: 100, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1)},
			}})
			if err != nil || !answer.Success {
				t.Errorf("behind entry %d: %+v, %v", last, answer, err)
				break
			}
			last, lastTerm = last+1, 100
		}
		close(stored)
	}()
	select {
	case <-stored:
	case <-time.After(within):
		_, last := g.log.Bounds()
		t.Errorf("it stores nothing behind entry %d", last)
	}
	if applied := g.fsm.Applied(); applied > 1 {
		t.Errorf("the state is held, and yet entries up to %d were applied", applied)
	}
	release()
	<-stored

	if _, err := send(&raft.AppendEntriesRequest{PrevLogEntry: last, PrevLogTerm: lastTerm, LeaderCommitIndex: last}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	if err := g.fsm.WaitApplied(ctx, last); err != nil {
		t.Errorf("applied up to %d of %d: %v", g.fsm.Applied(), last, err)
	}
}

// lagging returns a follower that has stored so many committed entries, and applies them only after resume.
func lagging(t *testing.T, entries uint64, size int) (g *Group, resume, heartbeat func()) {
	applying := make(chan struct{})
	g, send := openFollower(t, Timings["wan"], func(c *Config) { c.Observe.Applied = func(int, int, time.Duration) { <-applying } })
	must := func(args *raft.AppendEntriesRequest) {
		if answer, err := send(args); err != nil || !answer.Success {
			t.Fatalf("%+v, %v", answer, err)
		}
	}
	data := resp.AppendCommand(fsm.AppendHeader(nil, fsm.Commands, 1), "SET", "k", string(make([]byte, size)))
	backlog := &raft.AppendEntriesRequest{PrevLogEntry: 1, PrevLogTerm: 1}
	for index := uint64(2); index <= entries; index++ {
		backlog.Entries = append(backlog.Entries, &raft.Log{Index: index, Term: 100, Type: raft.LogCommand, Data: data})
	}
	must(backlog)
	// With an entry, as under steady writes.
	must(&raft.AppendEntriesRequest{PrevLogEntry: entries, PrevLogTerm: 100, LeaderCommitIndex: entries, Entries: []*raft.Log{
		{Index: entries + 1, Term: 100, Type: raft.LogNoop},
	}})
	return g, func() { close(applying) }, func() { must(new(raft.AppendEntriesRequest)) }
}

func TestFollowerAppliesItsBacklogInBoundedSteps(t *testing.T) {
	for name, c := range map[string]struct {
		entries, atOnce uint64
		size            int
	}{"small entries": {1000, maxLag + 3, 1}, "large entries": {30, maxLagMiB + 3, 1 << 20}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g, resume, heartbeat := lagging(t, c.entries, c.size)
				heartbeat()
				synctest.Wait()
				if read := g.raft.AppliedIndex(); read > c.atOnce {
					t.Errorf("raft has read %d entries that the state machine has not taken", read)
				}
				resume()
				synctest.Wait()
				if applied := g.fsm.Applied(); applied != c.entries {
					t.Errorf("%d of %d entries are applied", applied, c.entries)
				}
			})
		})
	}
}

// The steps of a follower that catches up do not count as contact with a silent leader.
func TestBacklogHidesNoSilentLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, resume, heartbeat := lagging(t, 1000, 1)
		heard := g.raft.LastContact()
		time.Sleep(g.config.Timing.missed() + time.Millisecond)
		resume()
		synctest.Wait()
		if contact := g.raft.LastContact(); contact.After(heard) {
			t.Errorf("the last contact has moved by %v", contact.Sub(heard))
		}
		heartbeat()
		synctest.Wait()
		if applied := g.fsm.Applied(); applied != 1000 {
			t.Errorf("%d entries are applied after the next heartbeat", applied)
		}
	})
}
