package timing

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
)

func TestPoolKeepsBoundedIdleGoroutinesUntilItsContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		p, release := NewPool(ctx, &all), make(chan struct{})
		wantIdle := func(want int32) {
			t.Helper()
			synctest.Wait()
			if got := p.idle.Load(); got != want {
				t.Errorf("%d goroutines are idle instead of %d", got, want)
			}
		}
		for range 2 * maxIdleGoroutines {
			p.Go(func() { <-release })
		}
		wantIdle(0)
		close(release)
		wantIdle(maxIdleGoroutines)
		p.Go(func() { <-ctx.Done() })
		wantIdle(maxIdleGoroutines - 1)
		cancel()
		all.Wait()
	})
}
