package group

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/raftlog"
	"raftkv/kv/wire"
)

// A replica that starts applies the entries that its log proves to be committed (raftlog.Committed) while its group elects a
// leader. Raft knows nothing of that: it starts at the newest snapshot, and hands the same entries over once a leader has
// committed them. durableFSM skips them.
//
// Nothing is answered meanwhile: a leader serves when its barrier is applied, which
// comes behind all that, and a follower's reads wait for the leader's index.

// replay is the work that comes before anything that raft asks of the state machine.
type replay struct {
	snapshot      string // its id; empty: there is none
	from, to      uint64 // the entries behind from up to to are to be applied
	snapshotBytes int64
	restart       bool // the replica has stored more than its founding entry

	done  chan struct{}
	err   error       // set before done is closed
	ended time.Time   // likewise
	cost  wire.Replay // likewise
}

func newReplay() *replay { return &replay{done: make(chan struct{})} }

func (r *replay) finish(err error) {
	r.err, r.ended = err, time.Now()
	close(r.done)
}

// covers reports whether an entry is applied by the replay. A nil replay covers none.
func (r *replay) covers(index uint64) bool { return r != nil && index <= r.to }

// wait waits until the replay has ended; it fails if
// the state is incomplete. A nil replay has nothing to do.
func (r *replay) wait() error {
	if r == nil {
		return nil
	}
	<-r.done
	return r.err
}

// over tells whether there is nothing to wait for.
func (r *replay) over() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// planReplay finds the newest snapshot, and the entries after it that are known to be committed.
func (g *Group) planReplay() error {
	list, err := g.snapshots.List()
	if err != nil {
		return err
	}
	if len(list) > 0 {
		g.replay.snapshot, g.replay.from, g.replay.snapshotBytes = list[0].ID, list[0].Index, list[0].Size
	}
	g.replay.to = max(g.replay.from, g.log.Committed())
	_, last := g.log.Bounds()
	g.replay.restart = len(list) > 0 || last > 1
	return nil
}

// restore brings the state to where the newest snapshot ends. Raft would go on with an
// older one if that is damaged, past which the log may be compacted.
func (g *Group) restore() error {
	if g.replay.snapshot == "" {
		return nil
	}
	path := g.snapshots.Newest().Path
	_, source, err := g.snapshots.Open(g.replay.snapshot)
	if err == nil {
		err = g.fsm.Restore(source)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// replayLog applies the entries behind the snapshot that are known to be committed.
func (g *Group) replayLog(ctx context.Context) {
	makeWay, state := g.newWay(ctx), g.fsm.NewReplay()
	usual := runtime.GOMAXPROCS(0)
	state.SetWorkers(usual)
	if g.replay.from < g.replay.to {
		defer g.hurry()()
	}
	leads, began, rested := false, time.Now(), time.Duration(0)
	err := g.log.Each(g.replay.from+1, g.replay.to, func(log *raft.Log) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if log.Type != raft.LogCommand && log.Type != raft.LogConfiguration {
			return nil // raft does not show it to a state machine either
		}
		if now := g.raft.State() == raft.Leader; now != leads {
			leads = now
			if leads {
				state.SetWorkers(runtime.GOMAXPROCS(0))
			} else {
				state.SetWorkers(usual) // the other processors are for messages
			}
		}
		alone := g.tracker.Suspects(log.Index)
		if alone {
			state.Flush()
		}
		state.Apply(log)
		if alone {
			state.Flush()
		}
		rested += makeWay()
		return g.fsm.Err()
	})
	state.Flush()
	if err == nil {
		g.recordReplay(time.Since(began) - rested)
	}
	if err != nil && ctx.Err() == nil && g.fsm.Err() == nil {
		if !errors.Is(err, raftlog.ErrDamaged) {
			err = fmt.Errorf("the log cannot be read any more: %w", err)
		}
		g.fatal(err)
	}
	g.fsm.EnableListener()
	if g.config.Watched != nil {
		g.fsm.Watch(true) // what the replica has missed comes now
	}
	g.replay.finish(err)
}

// recordReplay notes the cost of a complete replay, whose entries took the given time.
func (g *Group) recordReplay(applying time.Duration) {
	r, observe, restoring := g.replay, &g.config.Observe, g.fsm.RestoreTook()
	r.cost = wire.Replay{RestoreUS: restoring.Microseconds(), Entries: r.to - r.from, ApplyUS: applying.Microseconds()}
	if r.restart {
		g.config.Logger.Info("restored the state", "topic", "snapshot", "group", g.config.ID,
			"snapshot_index", r.from, "snapshot_bytes", r.snapshotBytes, "load_time", restoring.Round(time.Microsecond),
			"replayed_entries", r.cost.Entries, "replay_time", applying.Round(time.Microsecond))
	}
	if restoring > 0 && observe.Restored != nil {
		observe.Restored(restoring)
	}
	if r.to > 0 && observe.Replayed != nil {
		observe.Replayed(applying)
	}
}

// Replay returns the cost of rebuilding the state after Open, or nil until that is done.
func (g *Group) Replay() *wire.Replay {
	if !g.replay.over() || g.replay.err != nil {
		return nil
	}
	cost := g.replay.cost
	return &cost
}

// unasked is how long a replica that was just opened remembers what changes in any case: until
// then the node hears of those who watch.
const unasked = 5 * time.Second

// Watch has changes remembered for those who watch, or ends that. A replica that was just opened
// begins by itself, when it has applied what it had.
func (g *Group) Watch(on bool) {
	if g.replay.over() && (on || time.Since(g.replay.ended) > unasked) {
		g.fsm.Watch(on)
	}
}

// Replayed tells whether the replica has applied again what it had before it was opened. Until then its state
// is of the past, and so is its Level.
func (g *Group) Replayed() bool { return g.replay.over() }

// hurry lets the process use more processors, where they are to be had, until what it
// returns is called.
func (g *Group) hurry() (slower func()) {
	if g.config.Hurry == nil {
		return func() {}
	}
	return g.config.Hurry()
}

// Until somebody leads, each rests as long as it works: processors may be shared, and votes
// come first. Then a follower lets the leader go first, for at most leaderFirst: nobody can
// use its state before the leader serves, be it for reads or as the next leader's. That the
// leader is through its replay, a follower sees by its commit index (disk.Committed).
const (
	leaderFirst = 5 * time.Second
	// lookAgain is how long a follower rests before it looks again.
	lookAgain = 5 * time.Millisecond
)

// newWay returns what makes way for others; it is called after each entry, by one
// goroutine, and returns how long it has rested.
func (g *Group) newWay(ctx context.Context) func() time.Duration {
	began, resumed := time.Now(), time.Now()
	return func() time.Duration {
		work := time.Since(resumed)
		if work < leastWork {
			return 0
		}
		if g.raft.State() != raft.Leader && g.Leader() == "" {
			time.Sleep(min(work, longestRest))
		}
		for g.raft.State() == raft.Follower && g.commitIndex() == 0 && g.Leader() != "" && time.Since(began) < leaderFirst && ctx.Err() == nil {
			time.Sleep(lookAgain)
		}
		stopped := resumed.Add(work)
		resumed = time.Now()
		return resumed.Sub(stopped)
	}
}
