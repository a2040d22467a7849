//go:build wasip1

package module

import (
	"context"
	"time"

	"raftkv/kv/platform/probe"
	"raftkv/kv/platform/timing"
)

// These sequences change the shape of a run: the pace of its clients, and the limits of its nodes.

// pace says until when clients hardly pause, and until when they send nothing.
type pace struct{ burst, quiet time.Time }

// burstFactor is how much shorter the clients' pauses are in a burst.
const burstFactor = 40

// think is a client's pause between two operations.
func (c *cluster) think(ctx context.Context, d time.Duration) {
	var p pace
	if c.locked(func() { p = c.pace }); time.Now().Before(p.burst) {
		d /= burstFactor
	}
	for timing.Pause(ctx, d); ctx.Err() == nil; timing.Pause(ctx, min(time.Until(p.quiet), time.Second)) {
		if c.locked(func() { p = c.pace }); !time.Now().Before(p.quiet) {
			return
		}
	}
}

func burst(a *activeFault) error {
	length := 200*ms + a.For/8 // operations cost most of the processor time
	a.note("clients hardly pause for %v", length)
	a.locked(func() { a.pace.burst = time.Now().Add(length) })
	return nil
}

func quiet(a *activeFault) error {
	a.note("clients send nothing for %v", 2*a.For)
	a.locked(func() { a.pace.quiet = time.Now().Add(2 * a.For) })
	return nil
}

// smallLimits lowers some limits for the rest of the run, also in nodes that start later.
func smallLimits(a *activeFault) error {
	l := limits{Probed: map[probe.Limit]int64{probe.TrailingEntries: 1 + a.rnd.Int64N(16)}}
	if a.rnd.IntN(2) == 0 {
		l.Probed[probe.AppendBytes] = 1 + a.rnd.Int64N(1000)
	}
	if a.rnd.IntN(2) == 0 {
		l.Probed[probe.FreezeTime] = int64(a.between(40*ms, 150*ms))
	}
	if a.rnd.IntN(2) == 0 {
		l.Probed[probe.PartRecords] = 4 + a.rnd.Int64N(16)
	}
	if a.rnd.IntN(2) == 0 {
		l.ReplaceAfter = a.between(3*time.Second, 6*time.Second)
	}
	if a.rnd.IntN(4) > 0 {
		l.Probed[probe.WindowDistance] = 1
	}
	a.note("limits are %+v", l)
	a.locked(func() { a.limits = l })
	a.askAll(nodeRequest{Limits: &l})
	return nil
}
