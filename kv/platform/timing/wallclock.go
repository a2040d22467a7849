package timing

import (
	"sync"
	"time"
)

const (
	// JumpThreshold is the step of the wall clock above which WallClock does not follow at once. Time services make
	// smaller corrections routinely.
	JumpThreshold = time.Minute
	// jumpSettleTime is how long a larger step must persist to be accepted. ntpd waits as long.
	jumpSettleTime = 5 * time.Minute
)

// WallClock is the wall clock for key expiry. It ignores a large forward step until the step has persisted, and follows
// the monotonic clock meanwhile: a clock can be hours ahead for a few seconds, and expired keys do not come back. It is
// safe for concurrent use.
type WallClock struct {
	read      func() time.Time     // the wall clock
	monotonic func() time.Duration // since creation, without suspended time
	suspended func() time.Duration // total suspended time, from any origin

	mu         sync.Mutex
	began      time.Time     // the first reading of the wall clock
	offset     time.Duration // accepted difference between wall and monotonic time
	slept      time.Duration // suspended time that offset includes
	jumped     bool          // a step is waiting to be accepted
	jumpOffset time.Duration // the difference after that step
	jumpedAt   time.Duration // monotonic time of that step
}

// NewWallClock returns a WallClock that trusts the current value of read.
func NewWallClock(read func() time.Time) *WallClock {
	start := time.Now()
	return newWallClock(read, func() time.Duration { return time.Since(start) }, suspendedTime)
}

func newWallClock(read func() time.Time, passed, asleep func() time.Duration) *WallClock {
	return &WallClock{read: read, monotonic: passed, suspended: asleep, began: read().Round(0), slept: asleep()}
}

// Now returns the time of day. While a step is pending, that is the earlier of the times with and without the step:
// expiring late is safer than expiring early.
func (c *WallClock) Now() time.Time {
	shows, step := c.reading()
	return shows.Add(-max(step, 0))
}

// Latest returns the later of those two times. Now may jump to it, when a forward step is accepted or a backward step
// is undone. Without a pending step it equals Now.
func (c *WallClock) Latest() time.Time {
	shows, step := c.reading()
	return shows.Add(-min(step, 0))
}

// reading returns the wall clock, and the step in it that has not been accepted yet.
func (c *WallClock) reading() (shows time.Time, step time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	passed, shows := c.monotonic(), c.read()
	at := shows.Round(0).Sub(c.began) - passed
	if (at - c.offset).Abs() <= time.Second {
		c.jumped = false
		return shows, 0
	}
	// The suspended time is the difference of two clocks, and jitters by the time between their readings.
	if slept := c.suspended(); (slept - c.slept).Abs() > time.Second {
		c.offset, c.slept = c.offset+slept-c.slept, slept
	}
	if (at - c.offset).Abs() <= JumpThreshold {
		c.offset, c.jumped = at, false
		return shows, 0
	}
	if !c.jumped || (at-c.jumpOffset).Abs() > JumpThreshold {
		c.jumped, c.jumpOffset, c.jumpedAt = true, at, passed
	}
	if passed-c.jumpedAt >= jumpSettleTime {
		c.offset, c.jumped = at, false
	}
	return shows.Round(0), at - c.offset
}
