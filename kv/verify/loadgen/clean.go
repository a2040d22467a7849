package loadgen

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

const (
	// cleanupTimeout bounds how long the keys of a run are deleted.
	cleanupTimeout = 30 * time.Second
	// drainTimeout is how long after its end a run waits for answers.
	drainTimeout = 5 * time.Second
	// maxSilentSeconds is after how many seconds without an answer no more keys are written.
	maxSilentSeconds = 10
)

// Why a phase ends before its clients do.
var (
	errDrainTimeout = errors.New("timed out waiting for outstanding replies at the end of the run")
	errSilent       = errors.New("timed out waiting for the server: no reply for 10 seconds")
)

// clean deletes the keys that were written, even if ctx has ended, and returns how many are
// left.
func (c *Config) clean(ctx context.Context, clients []*client) (left int64) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	for _, cl := range clients {
		cl.close() // answers of before may still come
	}
	p := &phase{name: "clean", config: c, left: new(atomic.Int64)}
	p.left.Store(c.Keys)
	return c.Keys - p.run(ctx, clients).Writes.Count
}

// writesAll reports whether the phase writes each key once.
func (p *phase) writesAll() bool { return p.name == "fill" || p.name == "clean" }

// errPhaseDone cancels the context of a phase whose clients have all finished. Connections stay open for the next
// phase.
var errPhaseDone = errors.New("operation canceled: the benchmark phase has finished")

// withDeadline returns a context that ends at most drainTimeout after the planned end of the phase.
func (p *phase) withDeadline(ctx context.Context) (context.Context, func()) {
	ctx, p.stop = context.WithCancelCause(ctx)
	if p.until.IsZero() {
		return ctx, func() { p.stop(errPhaseDone) }
	}
	timer := time.AfterFunc(time.Until(p.until)+drainTimeout, func() { p.stop(errDrainTimeout) })
	return ctx, func() {
		timer.Stop()
		p.stop(errPhaseDone)
	}
}

// recordTimeouts counts operations that were sent and not answered until the end.
func (c *client) recordTimeouts(ctx context.Context, p *phase, ops []Op) {
	if !errors.Is(context.Cause(ctx), errDrainTimeout) {
		return // somebody has interrupted the run
	}
	for i := range ops {
		ops[i].Failure = FailedTimeout
	}
	p.record.batch(c.id, ops, c.starts[:len(ops)], time.Now())
}
