package timing

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// hookedLock calls a function when it is locked for the second time, which Wait does after its timer has fired.
type hookedLock struct {
	sync.Mutex
	locks  int
	second func()
}

func (l *hookedLock) Lock() {
	l.Mutex.Lock()
	if l.locks++; l.locks == 2 {
		l.second()
	}
}

// However a wait ends, no signal stays behind that would end the next wait early.
func TestWaitLeavesNoSignal(t *testing.T) {
	const round = time.Millisecond
	for name, x := range map[string]struct{ late, next int }{
		"nobody comes":                {late: 1, next: 0},
		"enough come after the timer": {late: 3, next: 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, start := NewGather(GatherRule{Patience: 1, Share: 1, Most: 8}), time.Now()
			g.Finished(3, 0, round)
			g.Wait(&hookedLock{second: func() { g.Arrived(x.late) }}, func() int { return 1 })
			g.Arrived(3)
			if took := time.Since(start); took != round || len(g.enough) > 0 {
				t.Errorf("%s: waited for %v, and %d signals are left", name, took, len(g.enough))
			}
			if want, _ := g.Next(1); want != x.next {
				t.Errorf("%s: the next round waits for %d, want %d", name, want, x.next)
			}
		})
	}
}
