package check

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"time"

	kvclient "raftkv/kv/client"
	"raftkv/kv/verify/history"
)

// The workload locks tests the leases and fencing tokens of kv/client. Lock holders append their fencing token to a key
// with fenced writes, so the tokens in that key must never decrease.

// Holder is the note of an operation that was done under a lock. Its values begin with the fencing token.
const Holder = "holder"

const (
	lockClients = 3 // that want the locks
	lockTTL     = time.Second
	// lockTimeout bounds the wait for a lock, and for the reply to a write.
	lockTimeout = 3 * time.Second
)

// newGoClient returns a client of package kv/client.
func (r *run) newGoClient() (*kvclient.Client, error) {
	c := &r.config
	secret := func() string { return c.Web.Secret(c.Password) }
	return kvclient.New(kvclient.Options{
		Addrs: c.Redis, User: c.Web.User, PasswordFunc: secret, TLS: c.Web.TLS, Insecure: c.Web.Insecure, Dial: c.Web.Dial,
		OnOutage: func(error) {}, // the check causes them
	})
}

// runLockClient takes locks and writes under them, until ctx ends.
func (r *run) runLockClient(ctx context.Context, id int) {
	c, err := r.newGoClient()
	if err != nil {
		return // the other clients use the same addresses, and report the error
	}
	defer c.Close()
	rnd := rand.New(rand.NewPCG(r.config.Seed, uint64(1000+id)))
	for seq := 0; ctx.Err() == nil; {
		w := r.current.Load()
		if !w.enter() {
			continue // the next window is there
		}
		t := w.tags[rnd.IntN(len(w.tags))]
		waiting, end := context.WithTimeout(ctx, lockTimeout)
		if l, err := c.Lock(waiting, t.lock(), lockTTL); err == nil {
			for range 1 + rnd.IntN(5) {
				seq++
				r.writeFenced(ctx, w, t, l, id, seq)
			}
			_ = l.Unlock() // if this fails, the lease expires
		}
		end()
		w.leave()
		r.config.Pause(ctx, time.Duration(rnd.Int64N(int64(2*r.config.Think))))
	}
}

// writeFenced sends one fenced write and records its outcome.
func (r *run) writeFenced(ctx context.Context, w *window, t *tag, l *kvclient.Lock, id, seq int) {
	s := history.Step{Kind: history.Incr, Key: t.counter()}
	if seq%2 == 0 && t.held.Add(1) <= maxTokens {
		s = history.Step{Kind: history.Append, Key: t.diary(), Value: fmt.Sprintf("[%d.h%d.%d]", l.Token(), id, seq)}
	}
	o := history.Operation{Client: 2*r.config.Clients + 1 + id, Note: Holder, Steps: []history.Step{s}, Call: r.now()}
	o.At = o.Call
	ctx, cancel := context.WithTimeout(ctx, lockTimeout)
	defer cancel()
	reply, err := l.Do(ctx, s.Command()...)
	switch {
	case err == nil:
		r.answered()
		o.Return = r.now()
		o.Answered(&reply)
	case errors.Is(err, kvclient.ErrUncertain):
		o.Forget()
	default:
		return // nothing was done
	}
	w.record(o)
}

// fencingTokenPattern matches the fencing token in a value that a lock holder appended.
var fencingTokenPattern = regexp.MustCompile(`\[(\d+)\.h`)

// findStaleToken returns the first fencing token that follows a greater one.
func findStaleToken(diary string) (late, after int64, found bool) {
	for _, m := range fencingTokenPattern.FindAllStringSubmatch(diary, -1) {
		if late, _ = strconv.ParseInt(m[1], 10, 64); late < after {
			return late, after, true
		}
		after = late
	}
	return 0, 0, false
}
