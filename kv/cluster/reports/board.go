// Package reports is what the leader of the controller's group hears from all nodes, and tells them in
// return: who leads what, how hot the slots are, how far migrations have come, who is silent (Board); and
// the newest events, which every node keeps for those who read them (Feed).
package reports

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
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

// Report is what a node says of itself.
type Report struct {
	Node  string            `json:"node"`
	Leads map[uint32]uint64 `json:"leads"`          // the groups that it leads -> term
	Seen  uint64            `json:"seen"`           // version of the bulletin that it has
	Load  map[uint32][]byte `json:"load,omitempty"` // of the groups that it leads and knows it of, see Gauge
	Told  uint64            `json:"told"`           // number of the last event that it has
	// KeyBytes is the mean memory of a key in each group of Load.
	KeyBytes map[uint32]int64 `json:"key_bytes,omitempty"`
	// MoveBudget is eviction.Evictor.MoveBudget.
	MoveBudget *int64 `json:"move_budget,omitempty"`
	// GrowthBudget is eviction.Evictor.GrowthBudget.
	GrowthBudget *int64      `json:"growth_budget,omitempty"`
	Clients      *ClientLoad `json:"clients,omitempty"`
	// Moves are the migrations that it carries out, by epoch.
	Moves map[uint64]Move `json:"moves,omitempty"`
	// Faults began or ended on the node, and it does not know that it was heard.
	Faults []faultinject.Event `json:"faults,omitempty"`
	// Replica is where clients read from it as from a replica; empty: nowhere.
	Replica string `json:"replica,omitempty"`
	// Standalone is the address of its standalone port, or empty.
	Standalone string `json:"standalone,omitempty"`
	// Sentinel is the address of its port that is only a Sentinel, or empty.
	Sentinel string `json:"sentinel,omitempty"`
	// SentinelInUse says that a client has asked some node for the Sentinel master.
	SentinelInUse bool `json:"sentinel_in_use,omitempty"`
	// FollowsMaster is always set. Only a controller of 1.5.0 reads it.
	FollowsMaster bool `json:"follows_master,omitempty"`
	// Leaving says that the node is about to end, and should not lead anything.
	Leaving bool `json:"leaving,omitempty"`
	Health
	// Stalled has the ids of the learners that make no progress, for the groups that it leads.
	Stalled map[uint32][]string `json:"stalled,omitempty"`
	// Resigned has the former leaders that have just asked it to take their place, for the groups that it leads.
	Resigned map[uint32]Resignation `json:"resigned,omitempty"`
	// Tells is always set. Only a controller of 1.5.0 reads it.
	Tells bool `json:"tells,omitempty"`
	// Heard says how many ms ago it had word of the other nodes that it hears.
	Heard map[string]int64 `json:"heard,omitempty"`
	// Started is when the process began, Unix time in ms by its own clock.
	Started int64 `json:"started,omitempty"`
}

// Bulletin is what all nodes know of each other. It is replaced, never changed.
type Bulletin struct {
	Version uint64             `json:"version"`
	Leaders map[uint32]Leading `json:"leaders"` // by group
	Dead    []string           `json:"dead"`    // nodes that do not answer, sorted
	// Health has the last report of each node that is not healthy.
	Health map[string]Health `json:"health,omitempty"`
	// Replicas are the replica addresses of the nodes that have one.
	Replicas map[string]string `json:"replicas,omitempty"`
	// Standalone are the standalone addresses of the nodes that have one.
	Standalone map[string]string `json:"standalone,omitempty"`
	// Sentinels are the addresses of the nodes that have a port which is only a Sentinel.
	Sentinels map[string]string `json:"sentinels,omitempty"`
	// Master is the Sentinel master of a divided cluster, and Avoid are the nodes that Sentinel clients should leave: see
	// master.go.
	Master string   `json:"master,omitempty"`
	Avoid  []string `json:"avoid,omitempty"`
	// SentinelInUse is set once any report has had it.
	SentinelInUse bool `json:"sentinel_in_use,omitempty"`
	// Leaving tells whether a node was about to end when it was heard last, of those that would tell.
	Leaving map[string]bool `json:"leaving,omitempty"`
	// Events are those that the reporter does not have yet.
	Events []wire.Event `json:"events,omitempty"`
}

// Term returns the term of the controller that has made the bulletin.
func (b *Bulletin) Term() uint64 { return b.Version >> 32 }

// Leading says who leads a group.
type Leading struct {
	Node string `json:"node"`
	Term uint64 `json:"term"`
}

// Resignation says why the leader of a term could not do its work.
type Resignation struct {
	Term   uint64 `json:"term"`
	Reason string `json:"reason"`
}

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

// tellLeader tells of a group's new leader. It must be called with mu held.
func (b *Board) tellLeader(group uint32, now *Bulletin, resigned Resignation) {
	is, was := now.Leaders[group], b.led[group]
	if is == was {
		return // it was silent, and leads still
	}
	b.led[group] = is
	e := wire.Event{
		Kind: wire.EventLeader, Node: is.Node, Group: group, Term: is.Term,
		Text: fmt.Sprintf("%s leads group %d in term %d", is.Node, group, is.Term),
	}
	switch {
	case was.Node == "" && resigned.Reason != "": // this controller began after the resignation
		e.Reason = fmt.Sprintf("the leader of term %d resigned: %s", resigned.Term, resigned.Reason)
	case was.Node == "":
	case b.desired[group] == is.Node && was.Node != is.Node:
		e.Reason = fmt.Sprintf("moved by the balancer; %s led it in term %d", was.Node, was.Term)
	case was.Node == is.Node:
		e.Reason = fmt.Sprintf("elected again; it led in term %d, too", was.Term)
	case slices.Contains(now.Dead, was.Node):
		e.Reason = fmt.Sprintf("elected; %s, which led it in term %d, does not answer", was.Node, was.Term)
	case resigned.Term >= was.Term:
		e.Reason = fmt.Sprintf("%s, which led it in term %d, resigned: %s", was.Node, was.Term, resigned.Reason)
	case len(now.Cuts(was.Node)) > 0: // b.desired has stayed on the old leader of group 0
		e.Reason = fmt.Sprintf("%s, which led it in term %d, cannot reach %s", was.Node, was.Term, strings.Join(now.Cuts(was.Node), ", "))
	default:
		e.Reason = fmt.Sprintf("elected; %s led it in term %d", was.Node, was.Term)
	}
	delete(b.desired, group)
	b.tell(b.term, e)
}

// LetLead notes that the balancer lets a node lead a group, and why.
func (b *Board) LetLead(group uint32, node, reason string) {
	b.edit(func(*Bulletin) bool {
		if b.desired != nil {
			b.desired[group] = node
		}
		b.tell(b.term, wire.Event{
			Kind: wire.EventLetLead, Node: node, Group: group, Reason: reason,
			Text: fmt.Sprintf("%s is chosen to lead group %d", node, group),
		})
		return true
	})
}

// AwaitDelivery returns when a node has confirmed the current bulletin and its events, or after half a report interval.
func (b *Board) AwaitDelivery(ctx context.Context, node string) {
	ctx, cancel := context.WithTimeout(ctx, ReportInterval/2)
	defer cancel()
	sent, _ := b.Read()
	delivered := func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.last[node].seen >= sent.Version
	}
	for ctx.Err() == nil && !delivered() {
		timing.Pause(ctx, 5*time.Millisecond)
	}
}

// LetLeadFailed takes LetLead back, so that a later election of that node does not count as the balancer's work.
func (b *Board) LetLeadFailed(group uint32, node string, cause error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.desired[group] != node {
		return // the group has a new leader, and that was reported
	}
	delete(b.desired, group)
	b.tell(b.term, wire.Event{
		Kind: wire.EventLetLeadFailed, Node: node, Group: group, Reason: cause.Error(),
		Text: fmt.Sprintf("%s has not taken over group %d", node, group),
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
