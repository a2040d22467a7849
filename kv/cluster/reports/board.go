// Package reports is what the leader of the controller's group hears from all nodes, and tells them in
// return: who leads what, how hot the slots are, how far migrations have come, who is silent (Board); and
// the newest events, which every node keeps for those who read them (Feed).
package reports

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
	"raftkv/shard"
)

const (
	// ReportInterval is how often a node tells the controller what it leads, if
	// nothing happens.
	ReportInterval = time.Second
	// AliveFor is how long a node counts as alive after any other has heard of it.
	AliveFor = 3 * time.Second
	// AnswersWithin is how long a node that is alive may take to answer somebody who asks it: longer
	// than one that is busy, and short enough to wait for. Who is silent is judged by these two alone,
	// wherever people are told of it.
	AnswersWithin = AliveFor / 2
)

// What nodes tell the controller, and it tells all of them, is soft state: it is
// kept by the leader of the controller's group in memory alone. After a change of
// that leader the nodes tell it all again.

// Board collects the reports, on the leader of the controller's group. Its
// methods may be called from any goroutine.
type Board struct {
	pulse    *timing.Pulse
	mu       sync.Mutex
	term     uint64    // of the controller's leader whose board it is
	since    time.Time // when that was
	now      *Bulletin
	changed  chan struct{} // closed and replaced with each version
	loads    map[uint32]told
	tell     func(term uint64, e wire.Event) // must not ask the board
	led      map[uint32]Leading              // who led each group at last
	moves    map[uint64]moveState            // by the migration's epoch
	faults   faultsTold
	desired  map[uint32]string          // by group: whom the balancer has let lead it, until somebody does
	heard    map[string]time.Time       // when any node that reports had word of each last
	lives    map[string]*restartHistory // by node
	last     map[string]lastReport      // by node
	returned map[string]time.Time       // when a node has ceased to be dead
	impaired map[string]time.Time       // since when a node has been so, in this term
}

// lastReport is the part of a node's last report that only the controller uses.
type lastReport struct {
	at           time.Time
	seen         uint64 // see Report.Seen
	stalled      map[uint32][]string
	moveBudget   *int64
	growthBudget *int64
	clients      *ClientLoad
	started      int64      // see Report.Started
	earlier      []pastLoad // of the node's earlier processes, oldest first
	rise         float64    // of the load that leaders serve, in about the last ReportInterval
}

// told is what a group's last leader has told of its slots. It stands until
// another leader tells more.
type told struct {
	term     uint64
	slots    []slotLoad
	keyBytes int64
}

// New returns a board without a leader, which answers at p's full intervals if it
// has no news. What becomes known by the reports is given to tell.
func New(p *timing.Pulse, tell func(term uint64, e wire.Event)) *Board {
	return &Board{
		pulse: p, now: new(Bulletin), changed: make(chan struct{}), tell: tell,
		last: make(map[string]lastReport), returned: make(map[string]time.Time),
	}
}

// Begin clears the board if another term has come. It begins with what the node
// knew from its predecessor, so that nobody's routes are gone until all have
// reported.
func (b *Board) Begin(term uint64, known *Bulletin) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.term != term || b.led == nil { // 0 from a leader that has just lost the lead
		b.term, b.since = term, time.Now()
		b.moves, b.faults, b.impaired = nil, make(faultsTold), nil
		b.loads, b.led, b.desired = make(map[uint32]told), make(map[uint32]Leading), make(map[uint32]string)
		b.heard, b.lives = make(map[string]time.Time), make(map[string]*restartHistory)
		maps.Copy(b.led, known.Leaders)
		// Versions of different leaders must differ: nodes ask for what is newer.
		next := *known
		next.Version, next.Events = term<<32, nil
		b.post(&next)
	}
}

// Age returns for how long the reports have been coming in.
func (b *Board) Age() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.since)
}

// Begun returns since when the reports have been coming in.
func (b *Board) Begun() time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.since
}

// Listen notes whom a reporter hears. A link may be broken between two nodes alone, so one that any
// other hears is there, though the controller's leader hears nothing of it.
func (b *Board) Listen(r Report) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for node, ms := range r.Heard {
		if at := time.Now().Add(-time.Duration(ms) * time.Millisecond); b.heard != nil && ms >= 0 && at.After(b.heard[node]) {
			b.heard[node] = at
		}
	}
}

// HeardOf returns when a node that reports had word of another one last; zero: never.
func (b *Board) HeardOf(node string) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.heard[node]
}

// Measure notes the loads of a report. A newer term's word stands.
func (b *Board) Measure(r Report) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for group, packed := range r.Load {
		if term := r.Leads[group]; b.loads != nil && term >= b.loads[group].term {
			b.loads[group] = told{term: term, slots: unpackLoad(b.loads[group].slots, packed), keyBytes: r.KeyBytes[group]}
		}
	}
}

// noteLeaving notes whether a node is about to end, and tells whether that is news. One that has
// started again is not.
func (b *Bulletin) noteLeaving(r Report) bool {
	if was, known := b.Leaving[r.Node]; known && was == r.Leaving {
		return false
	}
	b.Leaving = maps.Clone(b.Leaving)
	if b.Leaving == nil {
		b.Leaving = make(map[string]bool)
	}
	b.Leaving[r.Node] = r.Leaving
	return true
}

// Leaves tells whether a node is about to end.
func (b *Board) Leaves(node string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.now.Leaving[node]
}

// ReportedWithin tells whether a report of a node has arrived lately, directly or relayed.
func (b *Board) ReportedWithin(node string, d time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Since(b.last[node].at) < d
}

// Stalled returns the learners of each group that make no progress, according to its leader.
func (b *Board) Stalled() map[uint32][]string {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := make(map[uint32][]string)
	for group, leader := range b.now.Leaders {
		out[group] = b.last[leader.Node].stalled[group]
	}
	return out
}

// post must be called with mu held.
func (b *Board) post(next *Bulletin) {
	b.now = next
	close(b.changed)
	b.changed = make(chan struct{})
}

// edit posts a changed copy of the bulletin if change makes one. It must not be
// called with mu held.
func (b *Board) edit(change func(*Bulletin) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	next := *b.now
	next.Version++
	next.Leaders = maps.Clone(next.Leaders)
	if next.Leaders == nil {
		next.Leaders = make(map[uint32]Leading)
	}
	if change(&next) {
		b.post(&next)
	}
}

// Enter notes what a node leads. A newer term's word stands.
func (b *Board) Enter(r Report) {
	b.edit(func(next *Bulletin) (changed bool) {
		b.recordRestart(r)
		if slices.Contains(next.Dead, r.Node) || time.Since(b.returned[r.Node]) < AliveFor {
			r.Unreachable = nil // these probes have failed while it was away
		}
		b.last[r.Node] = lastReport{
			time.Now(), r.Seen, r.Stalled, r.MoveBudget, r.GrowthBudget, r.Clients, r.Started, b.earlierLoads(r),
			b.last[r.Node].riseTo(r.Clients),
		}
		replica, standalone := noteAddr(&next.Replicas, r.Node, r.Replica), noteAddr(&next.Standalone, r.Node, r.Standalone)
		leaving, health := next.noteLeaving(r), next.noteHealth(r)
		sentinel := noteAddr(&next.Sentinels, r.Node, r.Sentinel)
		changed = replica || standalone || sentinel || leaving || health || r.SentinelInUse && !next.SentinelInUse
		next.SentinelInUse = next.SentinelInUse || r.SentinelInUse
		for group, term := range r.Leads {
			if was := next.Leaders[group]; term > was.Term || term == was.Term && was.Node != r.Node {
				next.Leaders[group] = Leading{Node: r.Node, Term: term}
				b.tellLeader(group, next, r.Resigned[group])
				changed = true
			}
		}
		for group, was := range next.Leaders {
			if _, still := r.Leads[group]; was.Node == r.Node && !still {
				delete(next.Leaders, group)
				changed = true
			}
		}
		return changed
	})
}

// SetDead notes which nodes do not answer, of those in m.
func (b *Board) SetDead(dead []string, m *shard.Map) {
	b.edit(func(next *Bulletin) bool {
		if slices.Equal(next.Dead, dead) {
			return false
		}
		for _, node := range dead {
			if !slices.Contains(next.Dead, node) {
				b.tell(b.term, wire.Event{Kind: wire.EventSilent, Node: node, Text: fmt.Sprintf("node %s does not answer", node), Reason: fmt.Sprintf("no other node has heard it for %v", AliveFor)})
			}
		}
		for _, node := range next.Dead {
			b.returned[node] = time.Now() // at the earliest
			if !slices.Contains(dead, node) && m.Node(node) != nil {
				b.tell(b.term, wire.Event{Kind: wire.EventAnswers, Node: node, Text: fmt.Sprintf("node %s answers again", node)})
			}
		}
		next.Dead = dead
		return true
	})
}

// Read returns the bulletin, and a channel that closes when there is a newer one.
func (b *Board) Read() (*Bulletin, <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.now, b.changed
}

// Wait returns the bulletin once it is not of version seen, or after a while.
func (b *Board) Wait(ctx context.Context, seen uint64) *Bulletin {
	alarm := b.pulse.Alarm()
	defer alarm.Stop()
	alarm.Set(ReportInterval)
	for {
		now, changed := b.Read()
		if now.Version != seen {
			return now
		}
		select {
		case <-changed:
		case <-alarm.C:
			return now
		case <-ctx.Done():
			return now
		}
	}
}

// noteAddr sets a node's address in a copy of a bulletin's map. An empty address removes the node.
func noteAddr(addrs *map[string]string, node, addr string) (changed bool) {
	if (*addrs)[node] == addr {
		return false
	}
	next := make(map[string]string, len(*addrs)+1)
	maps.Copy(next, *addrs)
	if next[node] = addr; addr == "" {
		delete(next, node)
	}
	*addrs = next
	return true
}
