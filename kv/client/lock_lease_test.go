package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
)

// A client that closes does not wait until its locks would be renewed: they are lost to their holders.
func TestCloseEndsLocks(t *testing.T) { synctest.Test(t, testCloseEndsLocks) }

func testCloseEndsLocks(t *testing.T) {
	c := newFake(t, 1).client(Options{})
	l := &Lock{client: c, name: "x", ttl: time.Hour}
	l.ctx, l.cancel = context.WithCancelCause(ended(t, 10*time.Second))
	l.leaseStart.Store(new(time.Now()))
	c.background.Go(l.renewLease)
	c.Close()
	if err := context.Cause(l.Context()); !errors.Is(err, ErrLockLost) || !errors.Is(err, ErrClosed) {
		t.Errorf("the lock's context ended with %v", err)
	}
}

// Who asks for a lock during an outage has it from the answer on, not from the first question.
func TestLockTakenAfterAnOutage(t *testing.T) { synctest.Test(t, testLockTakenAfterAnOutage) }

func testLockTakenAfterAnOutage(t *testing.T) {
	f := newFake(t, 1)
	c := f.client(Options{})
	var over time.Time
	asked := 0
	f.set(func() {
		f.onCommand = func(*fakeNode, []string) action {
			if asked++; asked > 5 {
				return serve
			}
			over = time.Now()
			return []action{down, hang, dropAfter, doubtAfter, down}[asked-1]
		}
	})
	l, err := c.Lock(t.Context(), "x", 2*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	if !l.leaseStart.Load().After(over) {
		t.Errorf("its time began %v before the outage was over", over.Sub(*l.leaseStart.Load()))
	}
}

// Another gets a lock only when its time has ended: no refusal ends it before, nor one in the queue.
func TestLeaseSurvivesRefusedRenewals(t *testing.T) {
	synctest.Test(t, testLeaseSurvivesRefusedRenewals)
}

func testLeaseSurvivesRefusedRenewals(t *testing.T) {
	f := newFake(t, 1)
	c := f.client(Options{})
	l := &Lock{client: c, name: "x", ttl: time.Second}
	f.script(noMemory, noMemory, busy, noMemory)
	if _, err := l.runScript(t.Context(), "renew", time.Now().Add(time.Minute)); err != nil {
		t.Errorf("refused three times: %v", err)
	}
	f.script(noMemory)
	if _, err := l.runScript(t.Context(), "wait", time.Time{}); !errors.Is(err, kv.ErrOutOfMemory) {
		t.Errorf("it waits for nothing: %v", err)
	}
}

// A client outlives a change of the password: new connections have the new one, and so have those
// that were logged out.
func TestPasswordChangesUnderAClient(t *testing.T) {
	synctest.Test(t, testPasswordChangesUnderAClient)
}

func testPasswordChangesUnderAClient(t *testing.T) {
	f := newFake(t, 1)
	c := f.client(Options{PasswordFunc: f.secret})
	for _, password := range []string{"old", "new"} {
		f.set(func() { f.password = password })
		if err := c.Set(t.Context(), "a", password); err != nil {
			t.Errorf("with the password %s: %v", password, err)
		}
	}
}

// Whoever waits for a lock hears that it is free, although the first node that it listens to hangs.
func TestSubscribesPastAHungNode(t *testing.T) { synctest.Test(t, testSubscribesPastAHungNode) }

func testSubscribesPastAHungNode(t *testing.T) {
	f := newFake(t, 1)
	c := f.client(Options{AttemptTimeout: 50 * time.Millisecond})
	f.script(append([]action{hang}, repeat(down, 1000)...)...) // any answer will do here
	ctx := ended(t, 10*time.Second)
	select {
	case <-c.subscribe(ctx, "channel", "message"):
	case <-ctx.Done():
		t.Error("it still waits for the node that hangs")
	}
}
