package raftlog

import (
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/platform/timing"
)

// A write that is on its way while the machine sleeps, or while its clock is set, does not hang.
func TestSleepIsNoHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 10 * time.Second
		hung := 0
		g := newGuard(Options{Pulse: timing.Portable(), HangTimeout: limit, OnHang: func(string, time.Duration) { hung++ }}, nil)
		err := g.write("append", func() error {
			g.since.Store(time.Now().Add(-time.Hour).UnixNano()) // as if it had begun before
			time.Sleep(limit / 2)
			return nil
		})
		g.close()
		if err != nil || hung > 0 {
			t.Errorf("%v; %d times", err, hung)
		}
	})
}
