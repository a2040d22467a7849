//go:build wasip1

package module

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/protocol"
)

// probes is this process's probe.Simulator.
var probes = &prober{
	stalls: make(map[probe.Point]time.Duration), stalled: make(map[probe.Point]bool),
	terms: make(map[uint32]uint64), last: make(map[eventSource]probe.Event),
}

type eventSource struct {
	kind  probe.EventKind
	group uint32
}

type prober struct {
	bug     probe.Bug // set before the node starts
	audited bool      // likewise

	mu      sync.Mutex // guards the rest
	stalls  map[probe.Point]time.Duration
	stalled map[probe.Point]bool // true: a goroutine waits there now
	terms   map[uint32]uint64    // that this process has last claimed to lead, by group
	last    map[eventSource]probe.Event
	limits  map[probe.Limit]int64
	losing  int // percent of answers
}

func (p *prober) Planted(bug probe.Bug) bool { return bug == p.bug }

func (*prober) Reached(state probe.State) { guest.Report(protocol.Reached, string(state)) }

func (p *prober) Claim(fact probe.Fact, group uint32, number uint64, value string) {
	if fact == probe.LeaderOfTerm {
		if !p.newTerm(group, number) { // each heartbeat repeats the term
			return
		}
		probe.Observe(probe.Event{Kind: probe.Voted, Group: group, Term: number}) // for itself
	}
	claim(fmt.Sprintf("group %d, %s %d", group, fact, number), value)
}

func (*prober) Injected(fault string, begins bool) {
	kind := protocol.FaultEnds
	if begins {
		kind = protocol.FaultBegins
	}
	reportChange(protocol.Change{Kind: kind, Fault: fault})
}

func (p *prober) Audited() bool { return p.audited }

func (p *prober) Observe(e probe.Event) {
	p.mu.Lock()
	source := eventSource{e.Kind, e.Group}
	repeated := p.last[source] == e && e.Kind != probe.SentSnapshot && e.Kind != probe.CalledEmpty // each of those counts
	p.last[source] = e
	p.mu.Unlock()
	if !repeated && (e.Kind != probe.Committed || e.Index > 0) {
		guest.Report(protocol.Event, string(encode(e)))
	}
	if !repeated && e.Kind == probe.UsesVoters {
		reportVoters(e.Group, strings.Fields(e.Text))
	}
}

func (p *prober) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *prober) Lowered(limit probe.Limit) (value int64) {
	p.locked(func() { value = p.limits[limit] })
	return value
}

func (p *prober) AnswerLost() (lost bool) {
	p.locked(func() { lost = p.losing > 0 && rand.IntN(100) < p.losing })
	return lost
}

// newTerm records a group's term, and reports whether it has changed.
func (p *prober) newTerm(group uint32, term uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := p.terms[group]
	p.terms[group] = term
	return term != last
}

func (p *prober) setStalls(stalls map[probe.Point]time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.Copy(p.stalls, stalls)
}

// Stall reads the delay again and again, so that the end of a fault releases the goroutine.
func (p *prober) Stall(point probe.Point) {
	for waited := time.Duration(0); p.keepsWaiting(point, waited); waited += stallStep {
		time.Sleep(stallStep)
	}
}

const stallStep = 10 * ms

func (p *prober) keepsWaiting(point probe.Point, waited time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stalled[point] = waited < p.stalls[point]
	return p.stalled[point]
}
