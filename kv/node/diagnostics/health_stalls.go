package diagnostics

import (
	"context"
	"slices"
	"sync"
	"time"

	"raftkv/kv/platform/logline"
	"raftkv/kv/wire"
)

const (
	// stallTick is the interval of the stall check. It is aligned with the heartbeats, so an idle node gets no extra
	// wake-ups.
	stallTick = 200 * time.Millisecond
	// stallThreshold is the delay of a tick that is logged: long enough to cause an election, and longer than a busy
	// machine causes.
	stallThreshold = 500 * time.Millisecond
	// stallRetention is how long a stall is reported.
	stallRetention = 10 * time.Minute
	// lateTick is the delay of a tick from which on no disk is blamed for that time.
	lateTick = 50 * time.Millisecond
	// clockJumpThreshold is the smallest logged step of the wall clock against the monotonic clock.
	clockJumpThreshold = 50 * time.Millisecond
	// clockWarnInterval is the minimum time between two such warnings.
	clockWarnInterval = 10 * time.Second
)

// WatchStalls logs two things that only the process itself can detect. One is a stall: the process or its machine was
// paused, or starved of processor time. The other is a step of the wall clock, which matters because the logs of
// several nodes are merged by time.
func (hm *HealthMonitor) WatchStalls(ctx context.Context) {
	last := time.Now()
	hm.awake.tick(last)
	steady, wall, _ := hm.readClocks()
	clock := new(clockJumps)
	for range hm.Pulse.Ticks(ctx, stallTick) {
		now := time.Now()
		hm.awake.tick(now)
		if ran := now.Sub(last); ran-stallTick > stallThreshold {
			hm.Log.Warn(logline.Stalled, "topic", "node", "from", last.UTC().Format(time.RFC3339Nano), "for",
				ran.Round(time.Millisecond).String())
		}
		last = now
		nowSteady, nowWall, together := hm.readClocks()
		if !together {
			continue // the next tick will see any step
		}
		if jump := nowWall.Round(0).Sub(wall.Round(0)) - nowSteady.Sub(steady); jump.Abs() > clockJumpThreshold {
			clock.record(jump, now)
		}
		steady, wall = nowSteady, nowWall
		if due := clock.due(now); due.count > 0 {
			hm.Log.Warn(logline.ClockSet, "topic", "node", "by", due.largest.Round(time.Millisecond).String(), "times", due.count,
				logline.Ago, now.Sub(due.largestAt).Round(time.Millisecond).String())
		}
	}
}

// awakeClock knows since when the process has run without a stall. It is safe for concurrent use.
type awakeClock struct {
	mu          sync.Mutex
	last, since time.Time // the last tick, and the last late one; zero before the first
	stalls      []wire.PastStall
}

func (c *awakeClock) tick(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.overdue(now) {
		c.since = now
	}
	c.stalls, c.last = c.stallsUntil(now), now
}

// stallsUntil returns the recent stalls, with one that no tick has ended yet. It must be called with mu held.
func (c *awakeClock) stallsUntil(now time.Time) []wire.PastStall {
	stalls := c.stalls
	for len(stalls) > 0 && stalls[0].ToMS < now.Add(-stallRetention).UnixMilli() {
		stalls = stalls[1:]
	}
	if c.last.IsZero() || now.Sub(c.last)-stallTick <= stallThreshold {
		return stalls
	}
	newest := wire.PastStall{RanMS: c.last.UnixMilli(), FromMS: c.last.Add(stallTick).UnixMilli(), ToMS: now.UnixMilli()}
	return append(slices.Clip(stalls), newest)
}

// Stalls returns the times in which the process has not run lately, oldest first. The caller must not change them.
func (hm *HealthMonitor) Stalls() []wire.PastStall {
	hm.awake.mu.Lock()
	defer hm.awake.mu.Unlock()
	return hm.awake.stallsUntil(time.Now())
}

func (c *awakeClock) overdue(now time.Time) bool {
	return !c.last.IsZero() && now.Sub(c.last) > stallTick+lateTick
}

// limit returns the part of a duration, which ends now, that follows the last stall.
func (c *awakeClock) limit(took time.Duration, now time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.overdue(now) { // after a stall, a write may return before the next tick
		return 0
	}
	return max(min(took, now.Sub(c.since)), 0)
}

// readClocks reads the monotonic clock and the node's wall clock. together is false if the goroutine was delayed
// between the readings.
func (hm *HealthMonitor) readClocks() (steady, wall time.Time, together bool) {
	before := time.Now()
	wall = hm.Now()
	steady = time.Now()
	return steady, wall, steady.Sub(before) < clockJumpThreshold/10
}

// clockJumps aggregates repeated steps of the clock into one warning.
type clockJumps struct {
	largest    time.Duration
	largestAt  time.Time
	count      int
	lastLogged time.Time
}

func (c *clockJumps) record(by time.Duration, now time.Time) {
	c.count++
	if by.Abs() > c.largest.Abs() {
		c.largest, c.largestAt = by, now
	}
}

// due returns and resets the aggregate if a warning is due. Otherwise its count is 0.
func (c *clockJumps) due(now time.Time) clockJumps {
	if c.count == 0 || now.Sub(c.lastLogged) < clockWarnInterval {
		return clockJumps{}
	}
	due := *c
	*c = clockJumps{lastLogged: now}
	return due
}
