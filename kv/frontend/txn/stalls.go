package txn

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// All transactions wait while the coordinator waits for one group. So it gives up a call that takes too long, and takes
// the group to be stalled. Invariants:
//
//   - A call that was given up goes on in the background. That is safe for a step: one that arrives late is refused, or its
//     locks are recovered like those of a dead coordinator.
//   - A stalled group gets no calls but one probe at a time, and its jobs fail at once.
//   - A group that is slow but answers gets more time afterwards, so that its transactions can commit.

const (
	// minStallTimeout is the time that a group has for a small call of a short batch.
	minStallTimeout = 500 * time.Millisecond
	// stallTimeoutPerByte is added for the size of a call: one second for a megabyte.
	stallTimeoutPerByte = time.Microsecond
	// slowAnswerMemory is how long a slow answer extends the timeout of its group.
	slowAnswerMemory = 10 * time.Second
)

// stalls is the coordinator's knowledge of slow groups. It is safe for concurrent use.
type stalls struct {
	mu     sync.Mutex
	groups map[uint32]*groupCalls
}

type groupCalls struct {
	running int
	stalled bool
	failed  bool          // the last call has ended without an answer
	slow    time.Duration // the last slow answer took so long
	slowAt  time.Time
}

// begin registers a call unless the group is stalled, and returns the time that the group needs beyond the usual.
func (s *stalls) begin(id uint32) (extra time.Duration, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	g := s.groups[id]
	if g == nil {
		g = new(groupCalls)
		s.groups[id] = g
	}
	if g.stalled {
		return 0, false
	}
	if g.running++; time.Since(g.slowAt) < slowAnswerMemory {
		extra = 2 * g.slow
	}
	return extra, true
}

// beginProbes registers a call of each stalled group that has none, and returns these groups.
func (s *stalls) beginProbes() (ids []uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, g := range s.groups {
		if g.stalled && g.running == 0 {
			g.running, ids = 1, append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// end records the end of a call. A group that fails slowly is stalled. One that fails quickly delays nobody.
func (s *stalls) end(id uint32, took time.Duration, answered bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	g, slow := s.groups[id], took >= minStallTimeout
	g.running--
	g.failed = !answered
	if g.stalled = slow && !answered; slow && answered {
		g.slow, g.slowAt = took, time.Now()
	}
}

// unanswered returns the groups that have not answered their last call.
func (s *stalls) unanswered() (ids []uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, g := range s.groups {
		if g.failed || g.stalled {
			ids = append(ids, id)
		}
	}
	return ids
}

// giveUp marks a group as stalled, unless its call has just ended.
func (s *stalls) giveUp(id uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.groups[id].stalled = s.groups[id].running > 0
}

// callGroups is inParallel for the coordinator. The result lacks the groups that are stalled. bytes is the size of the
// calls. fn reports whether the group has answered; it may outlive callGroups.
func callGroups[In, Out any](t *transaction, all map[uint32]In, bytes int, fn func(id uint32, in In) (Out, bool)) map[uint32]Out {
	type result struct {
		id  uint32
		out Out
	}
	start, results, awaited := time.Now(), make(chan result, len(all)), make(map[uint32]bool, len(all))
	var longest time.Duration
	for _, id := range slices.Sorted(maps.Keys(all)) {
		extra, ok := t.stalls.begin(id)
		if !ok {
			continue
		}
		awaited[id], longest = true, max(longest, extra)
		in := all[id]
		t.wait.Go(func() {
			out, answered := fn(id, in)
			t.stalls.end(id, time.Since(start), answered)
			results <- result{id, out}
		})
	}
	// A batch that has been slow so far has slow links, a busy node or much work to lose.
	timeout := time.NewTimer(minStallTimeout + longest + 3*start.Sub(t.start) + time.Duration(bytes)*stallTimeoutPerByte)
	defer timeout.Stop()
	out := make(map[uint32]Out, len(all))
	for len(awaited) > 0 {
		select {
		case r := <-results:
			out[r.id] = r.out
			delete(awaited, r.id)
		case <-timeout.C:
			for id := range awaited {
				t.stalls.giveUp(id)
			}
			return out
		}
	}
	return out
}
