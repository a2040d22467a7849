package group

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// clock computes the timestamps of a leader's entries. The leader's own clock is not enough: if it jumped an hour ahead
// for a second, keys would expire early, and afterwards locks would be held for an hour. So followers report their
// clocks in their responses, and the median is used. With an even number of clocks it is the lower median: a key that
// lives too long is better than one that is lost.
type clock struct {
	self      raft.ServerID
	own       func() time.Time
	ownLatest func() time.Time // see latest.go

	mu    sync.Mutex
	peers map[raft.ServerID]clockSample
	last  time.Time // the last result of next
	at    time.Time // when it was computed
}

// clockSample is a peer's clock, the local time at which it arrived, and an upper bound of its latency.
type clockSample struct {
	clock, at time.Time
	roundTrip time.Duration
	step      time.Duration // by which the peer's clock may jump
	ownLatest time.Time     // this node's latest time at the arrival
}

// maxClockLatency bounds the lag of a peer's clock that is attributed to latency. On a busy machine all peers seem to
// be behind by the latency of their responses.
const maxClockLatency = 300 * time.Millisecond

// now extrapolates the sample to now. It returns own if latency can explain the difference.
func (r clockSample) now(own, now time.Time) time.Time {
	least := r.clock.Add(now.Sub(r.at))
	if way := own.Sub(least); way > 0 && way <= min(r.roundTrip, maxClockLatency)+time.Millisecond { // clocks are sent in ms
		return own
	}
	return least
}

func newClock(self raft.ServerID, own, ownLatest func() time.Time) *clock {
	if ownLatest == nil {
		ownLatest = own
	}
	return &clock{self: self, own: own, ownLatest: ownLatest, peers: make(map[raft.ServerID]clockSample)}
}

// Now implements transport.Clock.
func (c *clock) Now() time.Time { return c.own() }

// Latest implements transport.Clock.
func (c *clock) Latest() time.Time { return c.ownLatest() }

// Heard records a peer's clock.
func (c *clock) Heard(peer raft.ServerID, clock time.Time, step, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.peers[peer] = clockSample{clock: clock, at: time.Now(), roundTrip: took, step: step, ownLatest: c.ownLatest().Round(0)}
}

// next returns the timestamp of the next entry; log is that of the last one. The result never decreases, and advances
// at half speed while it is ahead of the voters' median.
func (c *clock) next(voters []raft.ServerID, log time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	least := c.last.Add(now.Sub(c.at) / 2)
	if log.After(least) {
		least = log
	}
	c.last, c.at = least, now
	if median, known := c.median(voters, now); known && median.After(least) {
		c.last = median
	}
	return c.last
}

// ahead returns how far at, a result of next, is ahead of the voters' median, or 0 if that is unknown.
func (c *clock) ahead(voters []raft.ServerID, at time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	median, known := c.median(voters, time.Now())
	if !known {
		return 0
	}
	return at.Sub(median)
}

// median returns false until a quorum has responded. The first entry of a new leader then uses the log's time.
func (c *clock) median(voters []raft.ServerID, now time.Time) (time.Time, bool) {
	var few [16]time.Time
	clocks, own := few[:0], c.own().Round(0)
	for _, v := range voters {
		if v == c.self {
			clocks = append(clocks, own)
		} else if p, ok := c.peers[v]; ok {
			clocks = append(clocks, p.now(own, now))
		}
	}
	if len(clocks) < len(voters)/2+1 {
		return time.Time{}, false
	}
	slices.SortFunc(clocks, time.Time.Compare)
	return clocks[(len(clocks)-1)/2], true
}
