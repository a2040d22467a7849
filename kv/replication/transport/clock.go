package transport

import (
	"math"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/timing"
)

// Clock collects the clocks of a group's members. Every response to an append carries the follower's clock, so that the
// leader does not depend on its own alone.
type Clock interface {
	// Now returns this replica's clock.
	Now() time.Time
	// Latest returns the time to which that clock may jump: see timing.WallClock.Latest.
	Latest() time.Time
	// Heard records a peer's clock, the step by which it may jump, and an upper bound of the response's latency. It must not block.
	Heard(peer raft.ServerID, clock time.Time, step, took time.Duration)
}

// OnClock sets the Clock. It must be called before raft starts.
func (g *Group) OnClock(c Clock) { g.clock = c }

// appendClock adds this replica's clock to its response to an append, then its Space, its loading flag, and the pending
// step of its clock in ms. Zeros at the end are omitted.
func (g *Group) appendClock(response any, payload []byte) []byte {
	if _, ok := response.(*raft.AppendEntriesResponse); !ok || g.clock == nil {
		return payload
	}
	now := g.clock.Now()
	step := g.clock.Latest().Sub(now)
	steps := step > timing.JumpThreshold // a smaller difference is the time between the two readings
	payload = putNumber(payload, uint64(max(now.UnixMilli(), 0)))
	space, loading := HasRoom, g.loading.own != nil && g.loading.own()
	if g.disk != nil {
		space = g.disk.Space()
	}
	if space != HasRoom || loading || steps {
		payload = putNumber(payload, uint64(space))
	}
	if loading || steps {
		payload = putBool(payload, loading)
	}
	if steps {
		payload = putNumber(payload, uint64(step.Milliseconds())+1) //nolint:gosec // positive; the clock was rounded down
	}
	return payload
}

// appendAnswer decodes a peer's answer to an append that was sent at a time.
func (g *Group) appendAnswer(peer raft.ServerID, sent time.Time, payload []byte, r *raft.AppendEntriesResponse) error {
	c := &coder{b: payload}
	c.appendAnswer(r)
	if len(c.b) == 0 { // the peer has no Clock
		return c.err()
	}
	clock := time.UnixMilli(int64(c.number())) //nolint:gosec // it was an int64
	space := HasRoom
	if len(c.b) > 0 {
		space = Space(c.number())
	}
	loading := len(c.b) > 0 && c.bool()
	var step time.Duration
	if len(c.b) > 0 {
		step = time.Duration(min(c.number(), math.MaxInt64/uint64(time.Millisecond))) * time.Millisecond //nolint:gosec // it fits
	}
	if c.bad || g.clock == nil {
		return c.err()
	}
	if g.disk != nil {
		g.disk.PeerSpace(peer, space)
	}
	g.loading.record(peer, loading)
	g.clock.Heard(peer, clock, step, time.Since(sent))
	return nil
}
