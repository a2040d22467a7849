package group

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Under steady writes a far replica always lacks the entries of one round trip, however many they are. So the leader measures lag in
// time, by its monotonic clock.
//
// Invariant: a replica counts as caught up only if it has every entry that the leader had maxReplicaLag ago.

// maxReplicaLag is enough for a round trip and an fsync of any replica that could also win an election.
func (t Timing) maxReplicaLag() time.Duration { return max(time.Second, t.Heartbeat) }

// logEnds are samples of the leader's last index, oldest first.
type logEnds struct {
	mu      sync.Mutex
	samples []logEnd
}

type logEnd struct {
	at    time.Time
	index uint64
}

// samplesPerLag bounds the samples. Their gaps make the check stricter by up to that fraction.
const samplesPerLag = 16

// sample notes the end of the log, unless it has just done so, and returns the oldest sample of the last period.
func (e *logEnds) sample(period time.Duration, lastIndex func() uint64) uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	for len(e.samples) > 0 && now.Sub(e.samples[0].at) > period {
		e.samples = slices.Delete(e.samples, 0, 1)
	}
	if n := len(e.samples); n == 0 || now.Sub(e.samples[n-1].at) >= period/samplesPerLag {
		e.samples = append(e.samples, logEnd{now, lastIndex()})
	}
	return e.samples[0].index
}

// recentLogEnd returns at least the last index that the log had maxReplicaLag ago. Each answer of a peer calls it too, which
// provides the samples.
func (g *Group) recentLogEnd(r *raft.Raft) uint64 {
	return g.logEnds.sample(g.config.Timing.maxReplicaLag(), r.LastIndex)
}

// CaughtUp reports, on the leader, whether id has the entries that the leader had a moment ago.
func (g *Group) CaughtUp(id raft.ServerID) bool {
	match, _ := g.acks.match(id, g.raft.CurrentTerm())
	return match > 0 && match >= g.recentLogEnd(g.raft)
}
