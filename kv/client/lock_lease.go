package client

import (
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"raftkv/kv"
)

// A lock is a lease with a fencing token. Its state is one key (LockKey), which only lock.lua changes.
//
// Invariants:
//   - The client counts a lease from the moment at which it sent the request, and the cluster from the later moment at
//     which it ran the script. So the holder gives up before the cluster can grant the lock again, unless the holder
//     is paused, its clock is slow, or most of the group's clocks are set forward.
//   - Each grant has a greater fencing token than all earlier ones. A write that checks the token (DoFenced, in
//     lock_fencing.go) is safe even if the holder was paused beyond its lease.
//   - A token is at least the group's time in ms, so tokens also grow after the key was restored or deleted.
//     A restore revokes the token in the backup (kv/redis/lockrecord).
//   - Every request is idempotent, so it is retried after an uncertain outcome without a session.

// ErrLocked is wrapped by the error of TryLock if another client holds the lock. The error of Lock wraps it if the context
// ends while the cluster reports another holder, but not if the cluster has been unavailable from the start or for a whole TTL.
var ErrLocked = errors.New("another client holds the lock")

// ErrLockLost means that a lock's lease may have expired. It is wrapped by the cause of [Lock.Context], and by the error
// of [Client.DoFenced] for an outdated token.
var ErrLockLost = errors.New("the lock was lost")

// minLeaseTTL is the shortest lease: an election must fit into it.
const minLeaseTTL = time.Second

// A holder renews its lease after each quarter of the TTL, and considers the lock lost after three quarters without a
// successful renewal. The last quarter is left for stopping the protected work.
const (
	renewalsPerLease    = 4
	missedRenewalsLimit = 3
)

// retriesPerLease is how often a refused request is retried during one TTL.
const retriesPerLease = 20

// releaseTimeout bounds the attempt to release a lock. If that fails, the lease expires.
const releaseTimeout = 2 * time.Second

//go:embed lock.lua
var lockScript string

// Lock is a cluster-wide mutex with a lease and a fencing token. It is held until it is unlocked or lost.
type Lock struct {
	client     *Client
	name       string
	holder     string // identifies this acquisition
	ttl        time.Duration
	token      int64
	leaseStart atomic.Pointer[time.Time] // when the request was sent that last granted or renewed the lease
	requested  atomic.Bool               // a request may have taken effect
	ctx        context.Context
	cancel     context.CancelCauseFunc
}

// Lock waits until the lock of this name is free, and takes it. Waiters get it in FIFO order. The lease is renewed in
// the background; if the holder dies, it expires after ttl, which must be at least a second.
//
// The lock's context ends with ctx, on Unlock, and when the lock is lost: the cluster was unreachable for most of ttl,
// this process was paused, or the client was closed.
func (c *Client) Lock(ctx context.Context, name string, ttl time.Duration) (*Lock, error) {
	return c.lock(ctx, "wait", name, ttl)
}

// TryLock is Lock without waiting: if another client holds the lock or waits for it, the error wraps ErrLocked.
func (c *Client) TryLock(ctx context.Context, name string, ttl time.Duration) (*Lock, error) {
	return c.lock(ctx, "try", name, ttl)
}

func (c *Client) lock(ctx context.Context, action, name string, ttl time.Duration) (*Lock, error) {
	if ttl < minLeaseTTL {
		return nil, fmt.Errorf("client: lock TTL %v is too short: use %v or more", ttl, minLeaseTTL)
	}
	host, _ := os.Hostname()
	l := &Lock{client: c, name: name, ttl: ttl, holder: fmt.Sprintf("%s:%d:%s", host, os.Getpid(), rand.Text()[:8])}
	if err := l.acquire(ctx, action); err != nil {
		if l.requested.Load() {
			l.release() //nolint:errcheck // if this fails, the lease or the place in the queue expires
		}
		return nil, fmt.Errorf("cannot acquire lock %q: %w", name, err)
	}
	l.ctx, l.cancel = context.WithCancelCause(ctx)
	c.background.Go(l.renewLease)
	return l, nil
}

// LockKey returns the key that stores the named lock.
func LockKey(name string) string { return "lock:{" + name + "}" }

// Token returns the fencing token: each holder has a greater one than all earlier holders.
func (l *Lock) Token() int64 { return l.token }

// Context returns a context that is cancelled when the lock can no longer be relied on. [context.Cause] returns the reason.
func (l *Lock) Context() context.Context { return l.ctx }

// Expiry returns the earliest time at which the lease can expire if it is not renewed again. It has no meaning after Unlock.
func (l *Lock) Expiry() time.Time { return l.leaseStart.Load().Add(l.ttl) }

// Unlock releases the lock. If the cluster does not answer, the lease expires.
func (l *Lock) Unlock() error {
	l.cancel(context.Canceled)
	return l.release()
}

// LockHolder returns the holder of the lock as "host:pid:random", or "" if the lock is free. A dead holder is reported
// until another client requests the lock.
func (c *Client) LockHolder(ctx context.Context, name string) (string, error) {
	text, found, err := c.Get(ctx, LockKey(name))
	if err != nil || !found {
		return "", err
	}
	var lock struct{ Holder string }
	err = json.Unmarshal([]byte(text), &lock)
	return lock.Holder, err
}

func (l *Lock) release() error {
	ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout)
	defer cancel()
	_, err := l.runScript(ctx, "release", time.Time{})
	return err
}

// acquire repeats its request until the lock is granted.
func (l *Lock) acquire(ctx context.Context, action string) error {
	var woken <-chan struct{}
	var queued time.Time // when its place in the queue expires
	var locked error     // the last reply
	for {
		g, err := l.runScript(ctx, action, queued)
		if err != nil && ctx.Err() != nil && time.Now().Before(queued) {
			return fmt.Errorf("%w (%w)", locked, context.Cause(ctx))
		}
		if err != nil {
			return err
		}
		if g.token > 0 {
			l.token = g.token
			l.leaseStart.Store(&g.sentAt)
			return nil
		}
		queued, locked = g.sentAt.Add(l.ttl), fmt.Errorf("%w: %s", ErrLocked, g.holder)
		if action == "try" {
			return locked
		}
		if woken == nil {
			ctx, end := context.WithCancel(ctx)
			defer end()
			woken = l.client.subscribe(ctx, LockKey(l.name), l.holder)
		}
		timer := time.NewTimer(g.retryAfter)
		select {
		case <-woken:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// renewLease renews the lease until the lock is unlocked or lost. A refused renewal is retried, because no other client
// can get the lock before the lease expires.
func (l *Lock) renewLease() {
	for {
		renewed := *l.leaseStart.Load()
		timer := time.NewTimer(time.Until(renewed.Add(l.ttl / renewalsPerLease)))
		select {
		case <-timer.C:
		case <-l.ctx.Done():
			timer.Stop()
			return
		case <-l.client.ctx.Done():
			timer.Stop()
			l.cancel(fmt.Errorf("%w: %w", ErrLockLost, ErrClosed))
			return
		}
		end := renewed.Add(l.ttl / renewalsPerLease * missedRenewalsLimit)
		ctx, cancel := context.WithDeadline(l.ctx, end)
		g, err := l.runScript(ctx, "renew", end)
		cancel()
		if err == nil && g.token != l.token {
			err = errors.New("the lock's lease expired")
		}
		if err != nil {
			l.cancel(fmt.Errorf("%w: %w", ErrLockLost, err))
			return
		}
		l.leaseStart.Store(&g.sentAt)
	}
}

// leaseReply is the reply of lock.lua.
type leaseReply struct {
	token      int64 // 0: the caller does not hold the lock
	retryAfter time.Duration
	holder     string
	sentAt     time.Time // when the request was sent; the cluster starts the lease later
}

// runScript runs an action of lock.lua, which is idempotent, and retries until it gets a reply. Refusals are retried up
// to the time until, when the caller's lease or its place in the queue expires.
func (l *Lock) runScript(ctx context.Context, action string, until time.Time) (leaseReply, error) {
	r, err := l.client.parse([]string{"EVAL", lockScript, "1", LockKey(l.name), action, l.holder, strconv.FormatInt(l.ttl.Milliseconds(), 10)})
	if err != nil {
		return leaseReply{}, err
	}
	r.effect, r.patience = once, min(l.client.routes.opts.AttemptTimeout, l.ttl/renewalsPerLease)
	for try := 0; ; try++ {
		reply, err := l.client.do(ctx, r)
		if err == nil || errors.Is(err, ErrUncertain) {
			l.requested.Store(true)
		}
		switch {
		case err == nil && len(reply.Elems) == 3:
			return leaseReply{
				sentAt: r.asked,
				token:  reply.Elems[0].Int, retryAfter: time.Duration(reply.Elems[1].Int) * time.Millisecond, holder: string(reply.Elems[2].Str),
			}, nil
		case err == nil:
			return leaseReply{}, unexpected("EVAL", reply)
		case ctx.Err() != nil:
			return leaseReply{}, fmt.Errorf("%w (%v)", context.Cause(ctx), err)
		case errors.Is(err, ErrUncertain), errors.Is(err, context.DeadlineExceeded):
			pause(ctx, try)
		case time.Now().After(until), l.client.ctx.Err() != nil:
			return leaseReply{}, err
		default:
			rest(ctx, l.ttl/retriesPerLease)
		}
	}
}

// Do calls DoFenced with this lock's name and fencing token.
func (l *Lock) Do(ctx context.Context, args ...string) (kv.Reply, error) {
	return l.client.DoFenced(ctx, l.name, l.token, args...)
}
