// Package locks tests the locks of kv/client, with their leases and fencing tokens, on clusters of real processes.
package locks

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/client"
	"raftkv/tests/cluster"
)

// unlock gives a lock back. If the cluster does not answer in time it ends by itself.
func unlock(t *testing.T, l *client.Lock) {
	if err := l.Unlock(); err != nil {
		t.Log(err)
	}
}

// certain gives a command that may be executed twice until its outcome is known.
func certain(do func() (kv.Reply, error)) error {
	for {
		if _, err := do(); !errors.Is(err, client.ErrUncertain) {
			return err
		}
	}
}

// Of many who want a lock, one holds it at a time, and each gets it, with a token above all
// before.
func TestOneAtATime(t *testing.T) {
	c := cluster.Start(t, cluster.Options{})
	const callers, rounds = 6, 5
	var inside, grants atomic.Int32
	var last atomic.Int64
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			own := c.GoClient(t)
			for range rounds {
				l, err := own.Lock(t.Context(), "work", 10*time.Second)
				if err != nil {
					t.Error(err)
					return
				}
				if n := inside.Add(1); n != 1 {
					t.Errorf("%d hold the lock", n)
				}
				if before := last.Swap(l.Token()); l.Token() <= before {
					t.Errorf("the token is %d after %d", l.Token(), before)
				}
				grants.Add(1)
				inside.Add(-1)
				unlock(t, l)
			}
		})
	}
	all.Wait()
	if got := grants.Load(); got != callers*rounds {
		t.Errorf("%d grants, want %d", got, callers*rounds)
	}
}

// A lock outlives a leader. It ends some time after its holder, and then that one can change
// nothing any more that the lock protects.
func TestHoldersAndLeadersDie(t *testing.T) {
	c := cluster.Start(t, cluster.Options{})
	first, second := c.GoClient(t), c.GoClient(t)
	l, err := first.Lock(t.Context(), "orders", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	if err := certain(func() (kv.Reply, error) { return l.Do(t.Context(), "SET", "{orders}:state", "begun") }); err != nil {
		t.Error(err)
	}
	if err := certain(func() (kv.Reply, error) { return l.Do(t.Context(), "SET", "elsewhere", "1") }); err != nil {
		t.Errorf("a key of another slot, in an undivided cluster: %v", err)
	}
	if err := c.Kill(c.Leader()); err != nil {
		t.Fatal(err)
	}
	if _, err := second.TryLock(t.Context(), "orders", time.Second); !errors.Is(err, client.ErrLocked) {
		t.Errorf("beside a holder: %v", err)
	}
	if l.Context().Err() != nil {
		t.Errorf("the lock did not outlive the leader: %v", context.Cause(l.Context()))
	}
	unlock(t, l)
	if l, err = first.Lock(t.Context(), "orders", time.Second); err != nil {
		t.Fatal(err)
	}
	first.Close()
	next, err := second.Lock(t.Context(), "orders", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer next.Unlock()
	if l.Context().Err() == nil {
		t.Error("two hold the lock")
	}
	if next.Token() <= l.Token() {
		t.Errorf("the token is %d after %d", next.Token(), l.Token())
	}
	late := func() (kv.Reply, error) {
		return second.DoFenced(t.Context(), "orders", l.Token(), "SET", "{orders}:state", "late")
	}
	if err := certain(late); !errors.Is(err, client.ErrLockLost) {
		t.Errorf("with the token of a holder before: %v", err)
	}
	if value, _, err := second.Get(t.Context(), "{orders}:state"); value != "begun" {
		t.Errorf("the state is %q, %v", value, err)
	}
}

// Who waits gets the lock in the order of asking, and one who gives up does not stand in the way.
func TestOrderOfWaiting(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	own := c.GoClient(t)
	holder, err := own.Lock(t.Context(), "queue", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	waiting := func(n int) func() error {
		return func() error {
			text, _, err := own.Get(t.Context(), client.LockKey("queue"))
			if got := strings.Count(text, `"id"`); err == nil && got != n {
				err = errors.New(text)
			}
			return err
		}
	}
	impatient, giveUp := context.WithCancel(t.Context())
	var order []int
	var all sync.WaitGroup
	for i := range 4 {
		ctx := t.Context()
		if i == 1 {
			ctx = impatient
		}
		all.Go(func() {
			l, err := own.Lock(ctx, "queue", time.Minute)
			if i == 1 {
				if !errors.Is(err, context.Canceled) {
					t.Errorf("given up: %v", err)
				}
				return
			}
			if err != nil {
				t.Error(err)
				return
			}
			order = append(order, i) // the lock guards it
			unlock(t, l)
		})
		c.Eventually("one more waits", waiting(i+1))
	}
	giveUp()
	c.Eventually("one less waits", waiting(3))
	unlock(t, holder)
	all.Wait()
	if !slices.Equal(order, []int{0, 2, 3}) {
		t.Errorf("the order was %v", order)
	}
}
