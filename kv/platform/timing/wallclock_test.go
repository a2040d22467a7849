package timing

import (
	"testing"
	"time"
)

// Each row is what happens to a machine in turn, and by how much its clock is wrong afterwards for who asks.
func TestWallClockDelaysForwardJumps(t *testing.T) {
	type step struct {
		pass, sleep, set time.Duration // time passes awake, then asleep, then somebody sets the clock
		want             time.Duration
	}
	const h, m, s = time.Hour, time.Minute, time.Second
	for name, steps := range map[string][]step{
		"it is right":                       {{h, 0, 0, 0}, {h, 0, 0, 0}},
		"hours ahead for seconds":           {{h, 0, 3 * h, 0}, {5 * s, 0, 0, 0}, {s, 0, -3 * h, 0}, {h, 0, 0, 0}},
		"ahead for good":                    {{h, 0, 3 * h, 0}, {4 * m, 0, 0, 0}, {m, 0, 0, 3 * h}, {h, 0, 0, 3 * h}},
		"again and again":                   {{h, 0, 3 * h, 0}, {4 * m, 0, -3 * h, 0}, {s, 0, 3 * h, 0}, {4 * m, 0, 0, 0}},
		"ahead, and then further":           {{h, 0, 3 * h, 0}, {4 * m, 0, 3 * h, 0}, {4 * m, 0, 0, 0}, {m, 0, 0, 6 * h}},
		"by little":                         {{h, 0, 50 * s, 50 * s}, {s, 0, 50 * s, 100 * s}},
		"it is slow":                        {{h, 0, -20 * s, -20 * s}, {h, 0, -20 * s, -40 * s}, {h, 0, -20 * s, -60 * s}, {h, 0, 50 * s, -10 * s}},
		"behind, and right again":           {{h, 0, -2 * h, -2 * h}, {s, 0, 2 * h, 0}},
		"behind for long, and right again":  {{h, 0, -2 * h, -2 * h}, {h, 0, 0, -2 * h}, {s, 0, 2 * h, -2 * h}, {5 * m, 0, 0, 0}},
		"the machine slept":                 {{h, 8 * h, 0, 0}, {s, 0, 0, 0}, {s, 3 * h, 0, 0}},
		"it slept, and its clock was wrong": {{h, 8 * h, 3 * h, 0}, {5 * m, 0, 0, 3 * h}},
		"it slept little and often":         {{s, 50 * s, 0, 0}, {s, 50 * s, 0, 0}, {s, 50 * s, 0, 0}, {s, 0, 2 * m, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			var awake, slept, set time.Duration
			start := time.Now()
			right := func() time.Time { return start.Add(awake + slept) }
			c := newWallClock(func() time.Time { return right().Add(set) }, func() time.Duration { return awake }, func() time.Duration { return slept })
			for i, x := range steps {
				awake, slept, set = awake+x.pass, slept+x.sleep, set+x.set
				if got := c.Now().Sub(right()); got != x.want {
					t.Errorf("step %d: it is off by %v, want %v", i, got, x.want)
				}
				if latest := c.Latest().Sub(right()); latest < max(x.want, set) {
					t.Errorf("step %d: the latest time is off by %v, which is before %v or %v", i, latest, x.want, set)
				}
			}
		})
	}
}

func TestWallClockIsThatOfTheMachine(t *testing.T) {
	c := NewWallClock(time.Now)
	if off := time.Since(c.Now()); off < 0 || off > time.Minute {
		t.Errorf("it is off by %v", off)
	}
	if s := suspendedTime(); s < 0 {
		t.Errorf("the machine has slept for %v", s)
	}
}
