package group

import (
	"context"
	"sync"
	"time"

	"raftkv/kv"
)

// This file batches reads into rounds. Invariant: a read gets the result of a round that began after the read did. A round
// that is already under way may have noted its commit index before a write that the read must see.

// reader finds points at which the local state may be read linearizably. All
// reads that wait share one confirmation of leadership, a round; one is under way at a
// time. Whoever comes first makes the round for all: a goroutine of the reader's own
// would have to be woken for each, and then wake those who wait.
type reader struct {
	confirm func(ctx context.Context) kv.ReplyError // one round
	timeout time.Duration
	observe func(took time.Duration) // told of each round that succeeded; may be nil

	mu      sync.Mutex
	waiting *readRound // the next one; nil if nobody waits
	current *readRound // under way, or nil
	made    uint64     // rounds, all
	closed  bool
	rounds  sync.WaitGroup
	ctx     context.Context
	cancel  context.CancelFunc
}

// readRound is one confirmation and all who wait for it.
type readRound struct {
	done chan struct{}
	err  kv.ReplyError // valid once done is closed
}

func newReader(timeout time.Duration, confirm func(context.Context) kv.ReplyError) *reader {
	r := &reader{confirm: confirm, timeout: timeout}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// join makes the caller part of the next round, one that begins after now, and waits
// for its end. It returns when ctx ends, unless the caller makes the round.
func (r *reader) join(ctx context.Context) kv.ReplyError {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return kv.ErrClosing
	}
	if round := r.waiting; round != nil {
		r.mu.Unlock()
		select {
		case <-round.done:
			return round.err
		case <-ctx.Done():
			return kv.ErrNoQuorum
		}
	}
	round, before := &readRound{done: make(chan struct{})}, r.current
	r.waiting = round
	r.rounds.Add(1)
	r.mu.Unlock()
	defer r.rounds.Done()
	if before != nil {
		<-before.done
	}
	r.make(round)
	return round.err
}

// make makes a round, after the one before has ended.
func (r *reader) make(round *readRound) {
	r.mu.Lock()
	r.waiting, r.current = nil, round
	r.made++
	r.mu.Unlock()
	if round.err = kv.ErrClosing; r.ctx.Err() == nil {
		start := time.Now()
		limited, release := context.WithTimeout(r.ctx, r.timeout)
		round.err = r.confirm(limited)
		release()
		if round.err == "" && r.observe != nil {
			r.observe(time.Since(start))
		}
	}
	r.mu.Lock()
	r.current = nil
	r.mu.Unlock()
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
