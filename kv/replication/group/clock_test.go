package group

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestClockGoesByTheMajority(t *testing.T) {
	five := []raft.ServerID{"a", "b", "c", "d", "e"}
	const never = 1000 * time.Hour
	for name, c := range map[string]struct {
		voters int
		own    time.Duration   // how far this replica's clock is ahead
		peers  []time.Duration // and the others'
		log    time.Duration   // and the log
		want   time.Duration
	}{
		"alone":                               {1, 0, nil, -time.Hour, 0},
		"all agree":                           {3, 0, []time.Duration{0, 0}, -time.Hour, 0},
		"it is ahead":                         {3, time.Hour, []time.Duration{0, 0}, -time.Hour, 0},
		"it is behind":                        {3, -time.Hour, []time.Duration{0, 0}, -2 * time.Hour, 0},
		"another is ahead":                    {3, 0, []time.Duration{time.Hour, 0}, -time.Hour, 0},
		"of two, it is ahead":                 {3, time.Hour, []time.Duration{0, never}, -time.Hour, 0},
		"of two, the other is ahead":          {3, 0, []time.Duration{time.Hour, never}, -time.Hour, 0},
		"nobody has answered":                 {3, time.Hour, []time.Duration{never, never}, -time.Minute, -time.Minute},
		"too few of five have answered":       {5, time.Hour, []time.Duration{0, never, never, never}, -time.Minute, -time.Minute},
		"two of five are ahead":               {5, time.Hour, []time.Duration{0, time.Hour, 0, 0}, -time.Hour, 0},
		"the log is ahead":                    {3, 0, []time.Duration{0, 0}, time.Hour, time.Hour},
		"somebody who has no vote is ignored": {1, 0, []time.Duration{time.Hour, time.Hour}, -time.Hour, 0},
	} {
		check := func(t *testing.T) {
			start := time.Now()
			clock := newClock("a", func() time.Time { return time.Now().Add(c.own) }, nil)
			for i, ahead := range c.peers {
				if ahead != never {
					clock.Heard(five[i+1], time.Now().Add(ahead), 0, 0)
				}
			}
			got := clock.next(five[:c.voters], start.Add(c.log))
			if off := got.Sub(start.Add(c.want)); off != 0 {
				t.Errorf("it is off by %v", off)
			}
		}
		t.Run(name, func(t *testing.T) { synctest.Test(t, check) })
	}
}

// Where answers are slow the others' clocks seem to be behind, and keys must not live longer for it.
func TestClockKnowsThatAnswersTakeTime(t *testing.T) {
	synctest.Test(t, testClockKnowsThatAnswersTakeTime)
}

func testClockKnowsThatAnswersTakeTime(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ ahead, way, took, want time.Duration }{
		{0, 40 * ms, 50 * ms, 0}, {0, 40 * ms, 10 * ms, -40 * ms}, {30 * ms, 0, 50 * ms, 30 * ms}, {3000 * ms, 0, 5000 * ms, 0}, {-40 * ms, 0, 50 * ms, 0},
	} {
		start := time.Now()
		clock := newClock("a", func() time.Time { return time.Now().Add(c.ahead) }, nil)
		for _, peer := range []raft.ServerID{"b", "c"} {
			clock.Heard(peer, time.Now().Add(-c.way), 0, c.took)
		}
		got := clock.next([]raft.ServerID{"a", "b", "c"}, start.Add(-time.Hour))
		if off := got.Sub(start.Add(c.want)); off < 0 || off > time.Since(start) {
			t.Errorf("%v: it is off by %v", c, off)
		}
	}
}

// Once a wrong clock is right again, the time does not go back, nor stand still.
func TestClockSlowsDownWhileItIsAhead(t *testing.T) {
	synctest.Test(t, testClockSlowsDownWhileItIsAhead)
}

func testClockSlowsDownWhileItIsAhead(t *testing.T) {
	var ahead time.Duration
	clock := newClock("a", func() time.Time { return time.Now().Add(ahead) }, nil)
	alone := []raft.ServerID{"a"}
	ahead = time.Hour
	first, began := clock.next(alone, time.Time{}), time.Now()
	ahead = 0
	last := first
	for time.Since(began) < 20*time.Millisecond {
		next := clock.next(alone, time.Time{})
		if next.Before(last) {
			t.Fatalf("it went back by %v", last.Sub(next))
		}
		last = next
		time.Sleep(100 * time.Microsecond)
	}
	least := time.Since(began) * 2 / 5
	if went := clock.next(alone, time.Time{}).Sub(first); went < least || went > time.Since(began) {
		t.Errorf("it went on by %v in %v", went, time.Since(began))
	}
}
