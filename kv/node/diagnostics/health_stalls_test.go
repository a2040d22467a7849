package diagnostics

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDiskIsNotBlamedForAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hm := new(HealthMonitor)
		run := func(ticks int) {
			for range ticks {
				time.Sleep(stallTick)
				hm.awake.tick(time.Now())
			}
		}
		write := func(name string, took, want time.Duration) {
			hm.ObserveWrite(took)
			if _, _, slowest := hm.disk.take(); slowest != want {
				t.Errorf("%s counts as %v, want %v", name, slowest, want)
			}
		}
		run(20)
		write("a slow write", 3*time.Second, 3*time.Second)
		time.Sleep(3 * time.Second)
		write("a write that returns before the stall is noticed", 3*time.Second, 0)
		run(1)
		write("a write that returns when the stall is noticed", 3*time.Second, 0)
		run(5)
		write("a write that is slow after the stall too", 4*time.Second, time.Second)
	})
}
