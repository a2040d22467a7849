package group

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
)

// Reads that arrive during a round share the next one, and its failure. A read that gives up does not succeed.
func TestWaitingReadsShareTheNextResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		outcomes, results := make(chan kv.ReplyError), make(chan kv.ReplyError)
		r := newReader(time.Minute, func(context.Context) roundResult { return roundResult{err: <-outcomes} })
		for range 3 {
			go func() { results <- r.join(t.Context()).err }()
			synctest.Wait()
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		impatient := r.join(ctx).err
		outcomes <- ""
		first := <-results
		outcomes <- kv.ErrNoLeader
		r.close()
		got := [...]kv.ReplyError{impatient, first, <-results, <-results, r.join(t.Context()).err}
		if want := [...]kv.ReplyError{kv.ErrNoQuorum, "", kv.ErrNoLeader, kv.ErrNoLeader, kv.ErrClosing}; got != want || r.count() != 2 {
			t.Errorf("%d rounds give %q, want %q", r.count(), got, want)
		}
	})
}
