package slottable

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/platform/timing"
)

// The first request ends during its ping. The others share a second one, whether it succeeds or fails.
func TestRequestsShareAPing(t *testing.T) {
	for _, answers := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			var pings sharedPings
			var sent atomic.Int32
			send := func(ctx context.Context, _ string) bool {
				sent.Add(1)
				timing.Pause(ctx, time.Second)
				return answers && ctx.Err() == nil
			}
			var requests sync.WaitGroup
			first, cancel := context.WithCancel(t.Context())
			requests.Go(func() { pings.answered(first, "n1", send) })
			for i := range 100 {
				synctest.Wait()
				requests.Go(func() {
					if got := pings.answered(t.Context(), "n1", send); got != answers {
						t.Errorf("request %d: answered is %v", i, got)
					}
				})
				synctest.Wait()
				cancel()
			}
			cancel()
			requests.Wait()
			if sent.Load() != 2 {
				t.Errorf("%d pings", sent.Load())
			}
		})
	}
}
