package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/summary"
	"raftkv/kv/client"
)

// exitLocked means that another client holds the lock. It is EX_TEMPFAIL of sysexits.h.
const exitLocked = 75

const (
	// tryTimeout is how long --try waits for an unavailable cluster.
	tryTimeout = 15 * time.Second
	// answerTime is the time that a healthy cluster gets for one answer, even with a shorter --wait.
	answerTime = time.Second
	// connectTime is the same for finding a node, which may take a detour around a hung one.
	connectTime = 5 * time.Second
	// These bound the search for the cause of an outage: during the wait, and after its time is up.
	diagnosisTimeout     = 2 * time.Second
	lastDiagnosisTimeout = 300 * time.Millisecond
)

// errGaveUp is the cause of a context that --wait or --try has ended.
var errGaveUp = errors.New("timed out")

// limit returns how long to wait for the lock; 0: for ever.
func (o *lockOptions) limit() time.Duration {
	if o.try && (o.wait <= 0 || o.wait > tryTimeout) {
		return tryTimeout
	}
	return max(o.wait, 0)
}

// remaining returns the part of the limit that is left; 0: there is no limit.
func (o *lockOptions) remaining() time.Duration {
	if o.limit() == 0 {
		return 0
	}
	return max(o.limit()-time.Since(o.began), time.Nanosecond)
}

// connect is admin.keys within the time limit, which begins now.
func (o *lockOptions) connect(cmd *cobra.Command) (*keyspace, error) {
	o.began = time.Now()
	if o.limit() == 0 {
		return o.keys(cmd.Context(), cmd)
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), max(o.limit(), connectTime))
	defer cancel()
	return o.keys(ctx, cmd)
}

// acquire waits for a lock, and names its holder or an outage if that takes long.
func (o *lockOptions) acquire(cmd *cobra.Command, keys *keyspace, name string) (*client.Lock, error) {
	ctx := cmd.Context()
	reporting, cancel := context.WithCancel(ctx)
	end := reportPeriodically(reporting, func() { reportLockWait(reporting, cmd, keys, name) })
	remaining := o.remaining()
	l, err := o.request(ctx, keys, name, o.try, remaining)
	if errors.Is(err, errGaveUp) && !errors.Is(err, client.ErrLocked) && remaining < answerTime {
		l, err = o.request(ctx, keys, name, true, answerTime)
	}
	cancel()
	end()
	switch {
	case err == nil:
		return l, nil
	case ctx.Err() != nil:
		return nil, fmt.Errorf("cannot acquire lock %q: interrupted", name)
	case errors.Is(err, client.ErrLocked):
		return nil, verdict{exitLocked, err.Error()}
	case errors.Is(err, errGaveUp):
		return nil, fmt.Errorf("cannot acquire lock %q within %v: %s", name, o.limit(), describeOutage(ctx, keys, lastDiagnosisTimeout))
	}
	return nil, err
}

// request asks for a lock until ctx ends, or until limit has passed unless it is 0. The lock outlives both, because the work that it
// protects must end first.
func (o *lockOptions) request(ctx context.Context, keys *keyspace, name string, try bool, limit time.Duration) (*client.Lock, error) {
	held, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, func() { cancel(ctx.Err()) })()
	if limit > 0 {
		timer := time.AfterFunc(limit, func() { cancel(errGaveUp) })
		defer timer.Stop()
	}
	if try {
		return keys.TryLock(held, name, o.ttl)
	}
	return keys.Lock(held, name, o.ttl)
}

// reportLockWait prints why a lock has not been granted yet, if that is known.
func reportLockWait(ctx context.Context, cmd *cobra.Command, keys *keyspace, name string) {
	asking, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	holder, err := keys.LockHolder(asking, name)
	if holder != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "waiting for the lock %s, which %s holds\n", name, holder)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		if outage := describeOutage(ctx, keys, diagnosisTimeout); ctx.Err() == nil {
			fmt.Fprintf(cmd.ErrOrStderr(), "waiting for the lock %s: %s\n", name, outage)
		}
	}
}

// describeOutage says that the cluster is unavailable, with the headline of `raftkv status` if that names a problem.
func describeOutage(ctx context.Context, keys *keyspace, timeout time.Duration) string {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	o, err := keys.cluster.Overview(ctx)
	if err != nil || o.Headline.Severity == summary.Healthy {
		return fmt.Sprintf("the cluster is unavailable; see `%s`", keys.cluster.Command("status"))
	}
	return "the cluster is unavailable. " + o.Headline.Text
}
