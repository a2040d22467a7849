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
// Invariant: a replica counts as caught up only if it has every entry that the leader had a moment ago. That moment is
// Timing.usualLag, plus the time of the replica's last append, which a slow disk makes long; but at most maxReplicaLag.

const (
	maxReplicaLag = maxElectionTimeout
	// logEndInterval is the least time between two samples. Gaps between them only make the check stricter.
	logEndInterval = 50 * time.Millisecond
)

func (t Timing) usualLag() time.Duration { return max(time.Second, t.Heartbeat) }

// logEnds are samples of the leader's last index, oldest first. The answers of peers prompt them.
type logEnds struct {
	mu      sync.Mutex
	samples []logEnd
}

type logEnd struct {
	at    time.Time
	index uint64
}

func (e *logEnds) sample(r *raft.Raft) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	if n := len(e.samples); n == 0 || now.Sub(e.samples[n-1].at) >= logEndInterval {
		e.samples = slices.DeleteFunc(e.samples, func(s logEnd) bool { return now.Sub(s.at) > maxReplicaLag })
		e.samples = append(e.samples, logEnd{now, r.LastIndex()})
	}
}

// ago returns at least the last index that the log had at that time.
func (e *logEnds) ago(d time.Duration, r *raft.Raft) uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range e.samples {
		if time.Since(s.at) <= d {
			return s.index
		}
	}
	return r.LastIndex()
}

// CaughtUp reports, on the leader, whether id has the entries that the leader had a moment ago.
func (g *Group) CaughtUp(id raft.ServerID) bool {
	return g.lagsAtMost(id, min(g.config.Timing.usualLag()+g.acks.of(id).took, maxReplicaLag))
}

// lagsAtMost reports whether id has the entries that the leader had that long ago.
func (g *Group) lagsAtMost(id raft.ServerID, lag time.Duration) bool {
	match, _ := g.acks.match(id, g.raft.CurrentTerm())
	return match > 0 && match >= g.logEnds.ago(lag, g.raft)
}
