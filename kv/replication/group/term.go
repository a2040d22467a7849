package group

import (
	"context"
	"sync"
)

// termContext ends when the replica enters a later term. A call to a frozen or unreachable leader would otherwise wait for its
// timeout, long after a successor serves. Forwarded writes wait up to 200 ms more, because the old leader's answer may be
// on the way. The zero value is ready.
//
// Raft forgets its leader before it changes the term. So a caller that takes the context first, and then looks up the leader, calls
// no leader of an earlier term than the context's.
type termContext struct {
	mu     sync.Mutex
	ctx    context.Context // nil until it is needed in this term
	cancel context.CancelFunc
}

func (t *termContext) current() context.Context {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx == nil {
		t.ctx, t.cancel = context.WithCancel(context.Background())
	}
	return t.ctx
}

// end is called when a term begins.
func (t *termContext) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx != nil {
		t.cancel()
		t.ctx = nil
	}
}

// limit returns a context that ends with ctx or with the current term. It is not for writes: the old leader's answer
// tells whether they took effect (forward.Follower.AbortIfStale).
func (t *termContext) limit(ctx context.Context) (_ context.Context, release func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(t.current(), cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}
