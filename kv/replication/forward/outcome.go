package forward

import (
	"context"
	"time"

	"raftkv/kv/replication/fsm"
)

// If the leader's response is lost, or is UNCERTAIN, the sender takes the outcome from its own replica (fsm/expect.go). The outcome is
// known once that replica has applied one of these:
//
//   - all commands of the request;
//   - an entry of a later term;
//   - a fence: an entry that the leader has proposed after it learned that the request was given up. That ends the wait if only a
//     connection has broken.

const (
	// outcomeTimeout bounds the wait. It exceeds several elections.
	outcomeTimeout = 5 * time.Second
	// fenceInterval is the pause before each attempt to send a fence, and fenceTimeout bounds the attempt.
	fenceInterval, fenceTimeout = 25 * time.Millisecond, time.Second
)

// Tracked is a request whose outcome can be taken from the log.
type Tracked struct {
	follower  *Follower
	term, seq uint64
	expected  *fsm.Expectation
	ctx       context.Context
	cancel    context.CancelFunc
}

// Track must be called before a request that asks for tags is sent to the leader of term, and Close afterwards. seq is the request's
// number at the replica's Sender. The call should use the returned context, which ends when waiting for the response is useless.
func (f *Follower) Track(ctx context.Context, term, seq uint64, commands int) (context.Context, *Tracked) {
	ctx, cancel := context.WithCancel(ctx)
	expected := f.replica.State().Expect(fsm.Origin{Sender: f.sender.ID, Seq: seq}, term, commands, cancel)
	return ctx, &Tracked{follower: f, term: term, seq: seq, expected: expected, ctx: ctx, cancel: cancel}
}

// Close ends the tracking.
func (t *Tracked) Close() {
	t.expected.Forget()
	t.cancel()
}

// Await returns the outcome, or nil if that stays unknown. It gives up early if this node is cut off or closes.
func (t *Tracked) Await() *fsm.Outcome {
	f := t.follower
	f.giveUp(t.seq)
	ctx, cancel := context.WithTimeout(t.ctx, outcomeTimeout)
	defer cancel()
	select {
	case f.fencing <- struct{}{}: // thousands of requests to the coordinator may wait, and one fence serves them all
		t.sendFences(ctx)
		<-f.fencing
	case <-t.expected.Done():
	case <-ctx.Done():
	}
	return t.expected.Outcome()
}

// sendFences returns when a fence or another entry has ended the expectation, or waiting is useless. The caller holds fencing.
func (t *Tracked) sendFences(ctx context.Context) {
	f := t.follower
	if f.fenced.Term == t.term && f.fenced.Since > t.seq {
		t.expected.End()
		return
	}
	for !f.isClosed() && !f.replica.Isolated() && f.replica.SinceLeader() < outcomeTimeout {
		select {
		case <-t.expected.Done():
			return
		case <-ctx.Done():
			return
		case <-time.After(fenceInterval):
		}
		// A later leader is asked too: while idle, it would tell its commit index only after a second or more.
		if term := f.replica.CurrentTerm(); term >= t.term && f.fence(ctx, term) {
			t.expected.End()
		}
	}
}

// fence reports whether the replica has applied all entries up to a term that can have a part of a request that was given up.
func (f *Follower) fence(ctx context.Context, term uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, fenceTimeout)
	defer cancel()
	request := f.sender.request(term, nil)
	response, err := f.call(ctx, term, CallFence, request.Encode(f.replica.ID()))
	if err != nil {
		return false
	}
	result, err := DecodeResponse(response, 0)
	if err != nil {
		return false
	}
	f.replica.AwaitApplied(result.Index)
	if f.replica.State().Applied() < result.Index {
		return false
	}
	f.fenced = request
	return true
}

func (f *Follower) isClosed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.closed
}
