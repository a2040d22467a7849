package group

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/shard/agreed"
)

// Keys expire by the group's time (clock.go), which takes the earlier choice whenever it is in doubt. So it jumps forward when
// the doubt ends: a node accepts a step of its clock, or a missing voter returns and outvotes a slow clock. A deadline that
// counted from the group's time would then come early. Times to live therefore count from the latest time, which takes the
// later choice instead.
//
// Invariants:
//
//   - The group's time does not overtake a latest time, extrapolated to the present, unless a clock is set forward afterwards.
//   - The latest time expires nothing, and may go back. So a brief wrong jump only prolongs what is set during it.
//   - Both times are equal while all voters respond, and no majority has a pending step.

const (
	// maxSampleAge is the silence after which a voter may return with any clock.
	maxSampleAge = time.Second
	// ownStepThreshold separates a step of this node's clock from the delay between two readings.
	ownStepThreshold = time.Second
)

// latest returns the highest median that the voters' clocks allow. An unknown clock counts as the latest known one.
//
// Nodes that share a host share its steps, so a step of this node's clock makes all earlier samples unknown. awaited reports
// that such a sample is so recent that its voter is likely to respond again.
func (c *clock) latest(voters []raft.ServerID) (at time.Time, awaited bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var few [16]time.Time
	known, own, now := few[:0], c.ownLatest().Round(0), time.Now()
	for _, v := range voters {
		p := c.peers[v]
		switch age := now.Sub(p.at); {
		case v == c.self:
			known = append(known, own)
		case age > maxSampleAge: // also if it has never responded
		case own.Sub(p.ownLatest)-age > ownStepThreshold:
			awaited = awaited || age < maxClockLatency
		default:
			p.clock = p.clock.Add(p.step)
			known = append(known, p.now(own, now))
		}
	}
	if len(known) == 0 {
		return own, awaited
	}
	slices.SortFunc(known, time.Time.Compare)
	return known[min((len(voters)-1)/2, len(known)-1)], awaited
}

// latest returns a leader's latest time, or zero below the feature level that has it. Just after a step of its own clock it
// asks the followers, for maxClockLatency at most, so that one wrong clock prolongs no key.
func (g *Group) latest() time.Time {
	if g.Level() < agreed.LatestTimeLevel {
		return time.Time{}
	}
	at, awaited := g.clock.latest(g.voters())
	if term := g.serving.Load(); awaited && term != 0 {
		g.config.Transport.Confirm(g.Servers(), term)
	}
	for end := time.Now().Add(maxClockLatency); awaited && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
		at, awaited = g.clock.latest(g.voters())
	}
	return at
}

// Latest returns the time from which times to live count, if that is later than Now. A follower knows it from its last
// linearizable read. It may block briefly.
func (g *Group) Latest() time.Time {
	if g.Serving() {
		return g.latest()
	}
	if t := g.time.Load(); t != nil && !t.latest.IsZero() {
		return t.latest.Add(time.Since(t.at))
	}
	return time.Time{}
}
