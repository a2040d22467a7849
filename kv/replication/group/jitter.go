package group

import (
	"sync"
	"time"

	"raftkv/kv/platform/timing"
)

// Late heartbeats extend a follower's timeout by up to 750 ms. If the follower itself was cut off for less than a second, the
// heartbeats count as late too.

// heartbeatJitter tracks how late the leader's heartbeats arrive at a follower. On an overloaded machine they are late
// although the leader is alive.
type heartbeatJitter struct {
	mu   sync.Mutex
	term uint64
	last time.Time
	gap  timing.DecayingMax // between two heartbeats of one term
}

// maxDelay bounds the extension of a follower's timeout.
func (t Timing) maxDelay() time.Duration { return 3 * t.Heartbeat }

// record notes the arrival of a heartbeat. A gap that even the longest extension does not cover is an outage and not lateness, as
// when this node was cut off or frozen. It would only delay the next election.
func (h *heartbeatJitter) record(t Timing, term uint64, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if gap := now.Sub(h.last); term == h.term && gap < t.Heartbeat+t.maxDelay() {
		h.gap.Observe(gap, now)
	}
	h.term, h.last = term, now
}

// normalHeartbeatGap is an upper bound of the gap between two punctual heartbeats.
const normalHeartbeatGap = 120 * time.Millisecond

// delay returns how much a follower extends its timeout for the leader: twice the recent lateness, and at most maxDelay.
func (h *heartbeatJitter) delay(t Timing, now time.Time) time.Duration {
	return min(2*max(h.gap.Value(now)-normalHeartbeatGap, 0), t.maxDelay())
}
