package group

import (
	"context"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/probe"
	"raftkv/kv/platform/timing"
)

// This file batches reads into rounds. Invariant: a read gets the result of a round that began after the read did. A round
// that is already under way may have noted its commit index before a write that the read must see.

// reader finds points at which the local state may be read linearizably. All
// reads that wait share one confirmation of leadership, a round.
// The first read makes the round for all: a goroutine of the reader's own
// would have to be woken for each, and then wake the waiting reads.
type reader struct {
	confirm func(ctx context.Context) roundResult // one round
	timeout time.Duration
	observe func(took time.Duration) // told of each round that succeeded; may be nil
	window  timing.Window

	mu      sync.Mutex
	waiting *readRound // the next round; nil if no read is waiting
	made    uint64     // rounds, all
	closed  bool
	rounds  sync.WaitGroup
	ctx     context.Context
	cancel  context.CancelFunc
}

// readRound is one confirmation of leadership, shared by the waiting reads.
type readRound struct {
	done chan struct{}
	roundResult
}

func newReader(timeout time.Duration, confirm func(context.Context) roundResult) *reader {
	r := &reader{confirm: confirm, timeout: timeout}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// join makes the caller part of the next round, one that begins after now, and waits
// for its end. It returns when ctx ends, unless the caller makes the round.
func (r *reader) join(ctx context.Context) roundResult {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return roundResult{err: kv.ErrClosing}
	}
	if round := r.waiting; round != nil {
		r.mu.Unlock()
		select {
		case <-round.done:
			return round.roundResult
		case <-ctx.Done():
			return roundResult{err: kv.ErrNoQuorum}
		}
	}
	round := &readRound{done: make(chan struct{})}
	r.waiting = round
	r.rounds.Add(1)
	r.mu.Unlock()
	defer r.rounds.Done()
	r.window.Wait()
	r.make(round)
	return round.roundResult
}

// make makes a round. Each proves itself, so rounds may overlap.
func (r *reader) make(round *readRound) {
	began := r.window.Begin()
	r.mu.Lock()
	r.waiting = nil
	r.made++
	r.mu.Unlock()
	round.err = kv.ErrClosing
	if r.ctx.Err() == nil {
		start := time.Now()
		limited, release := context.WithTimeout(r.ctx, r.timeout)
		round.roundResult = r.confirm(limited)
		release()
		if round.err == "" && r.observe != nil {
			r.observe(time.Since(start))
		}
	}
	r.window.End(began)
	close(round.done)
}

// count returns how many rounds there have been.
func (r *reader) count() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.made
}

// close refuses further reads and waits for those under way, whose rounds end early.
func (r *reader) close() {
	r.mu.Lock()
	r.closed = true
	r.cancel()
	r.mu.Unlock()
	r.rounds.Wait()
}

// roundResult is the outcome of a round.
type roundResult struct {
	err kv.ReplyError
	now int64 // the group's time at an instant of the round, in Unix ms; 0 if another node has proposed any tick that was due
}

// readers are the readers of one tickPolicy.
type readers struct{ leader, follower *reader }

func (g *Group) newReaders(policy tickPolicy) readers {
	r := readers{
		leader:   newReader(readTimeout, func(ctx context.Context) roundResult { return g.timedLeaderRound(ctx, policy) }),
		follower: newReader(readTimeout, func(ctx context.Context) roundResult { return g.confirmFollower(ctx, policy) }),
	}
	r.leader.observe = g.config.Observe.ReadRound
	r.leader.window = timing.Window{NetworkTime: g.quorumRoundTrip, Overlap: probe.ReadRoundsOverlap}
	r.follower.window = timing.Window{NetworkTime: g.followerRoundTime, Overlap: probe.ReadRoundsOverlap}
	return r
}

func (r readers) forRole(leads bool) *reader {
	if leads {
		return r.leader
	}
	return r.follower
}

func (g *Group) allReaders() [4]*reader {
	return [...]*reader{g.reads.leader, g.reads.follower, g.keyReads.leader, g.keyReads.follower}
}

// readRounds returns the number of rounds so far.
func (g *Group) readRounds() (n uint64) {
	for _, r := range g.allReaders() {
		n += r.count()
	}
	return n
}
