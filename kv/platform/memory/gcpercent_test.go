package memory

import "testing"

func TestGCPercent(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct{ inUse, tasks, rate, want uint64 }{
		{100, 300, 1, 16}, {100, 300, 30, 30}, {300, 300, 900, 64}, {2000, 300, 1, 200}, {2000, 300, 900, 200}, {4, 300, 900, 32},
		{150, 20_000, 10, 234}, // 10,000 blocked clients
	} {
		for _, reserved := range []uint64{0, ballastBytes} {
			all := c.inUse*mib + reserved
			room := all * uint64(GCPercent(c.inUse*mib, reserved, c.rate*mib, int(c.tasks))) / 100
			if step := all / 100; room+step < c.want*mib || room > c.want*mib+step {
				t.Errorf("%d MiB in use, %d reserved, %d a second: room for %d, want %d", c.inUse, reserved/mib, c.rate, room/mib, c.want)
			}
		}
	}
}

// A steady load is not idleness, however light: released memory would be needed again.
func TestBecameIdle(t *testing.T) {
	const kib = 1 << 10
	for _, c := range []struct {
		now, before uint64
		want        bool
	}{{1000, 20_000, true}, {50, 50, true}, {1000, 1000, false}, {5000, 500_000, false}} {
		if got := BecameIdle(c.now*kib, c.before*kib); got != c.want {
			t.Errorf("%d KiB a second after %d: %v", c.now, c.before, got)
		}
	}
}
