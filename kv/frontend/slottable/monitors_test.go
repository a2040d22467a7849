package slottable

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/platform/timing"
)

func TestRequestsShareAMonitorUntilItMissesAPing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var monitors sharedMonitors
		var running atomic.Int32
		request := func() (context.Context, func()) {
			ctx, cancel := context.WithCancelCause(t.Context())
			return ctx, monitors.join("n1", cancel, func(ctx context.Context, onMiss func()) error {
				running.Add(1)
				defer running.Add(-1)
				timing.Pause(ctx, time.Second)
				onMiss()
				timing.Pause(ctx, 2*time.Second)
				return errNoResponse
			})
		}
		_, leaveFirst := request()
		second, leaveSecond := request()
		time.Sleep(2 * time.Second)
		if running.Load() != 1 {
			t.Errorf("%d monitors for two requests", running.Load())
		}
		leaveFirst()
		late, leaveLate := request()
		time.Sleep(2 * time.Second)
		if !errors.Is(context.Cause(second), errNoResponse) || late.Err() != nil {
			t.Errorf("the second request has %v, the late one %v", context.Cause(second), late.Err())
		}
		leaveSecond()
		leaveLate()
		if running.Load() != 0 {
			t.Error("a monitor outlives its requests")
		}
	})
}
