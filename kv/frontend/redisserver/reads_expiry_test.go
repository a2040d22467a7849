package redisserver_test

import (
	"fmt"
	"testing"

	"raftkv/kv/frontend/tracking"
)

func TestOnlyAReadOfADueKeyTicks(t *testing.T) {
	tracks(t, func(t *testing.T, w *world, _ *tracking.Table) {
		for i, pipelines := range []bool{false, true} {
			p, deadline := w.dial(t), int64(100+i)
			p.send("HELLO", "3")
			p.get()
			p.sees("SET {a}stays 1", "OK")
			p.sees(fmt.Sprint("SET {a}due 1 PXAT ", deadline), "OK")
			p.sees("CLIENT TRACKING ON", "OK")
			p.sees("GET {a}due", "1")
			for _, g := range w.groups {
				g.pipelines.Store(pipelines)
				g.roundTime.Store(deadline)
				g.ticks.Store(0)
			}
			p.sees("GET {a}stays", "1")
			for _, g := range w.groups {
				if g.ticks.Load() != 0 {
					t.Error("a read of another key has waited for a tick")
				}
			}
			p.sees("GET {a}due", "[invalidate [{a}due]]", "(nil)")
		}
	})
}
