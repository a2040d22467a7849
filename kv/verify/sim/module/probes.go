//go:build wasip1

package module

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/protocol"
)

// probes is this process's probe.Simulator.
var probes = &prober{stalls: make(map[probe.Point]time.Duration), terms: make(map[uint32]uint64)}

type prober struct {
	bug probe.Bug // set before the node starts

	mu     sync.Mutex // guards the rest
	stalls map[probe.Point]time.Duration
	terms  map[uint32]uint64 // that this process has last claimed to lead, by group
}

func (p *prober) Planted(bug probe.Bug) bool { return bug == p.bug }

func (*prober) Reached(state probe.State) { guest.Report(protocol.Reached, string(state)) }

func (p *prober) Claim(fact probe.Fact, group uint32, number uint64, value string) {
	if fact != probe.LeaderOfTerm || p.newTerm(group, number) { // each heartbeat repeats the term
		claim(fmt.Sprintf("group %d, %s %d", group, fact, number), value)
	}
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

func (p *prober) Stall(point probe.Point) {
	p.mu.Lock()
	delay := p.stalls[point]
	p.mu.Unlock()
	time.Sleep(delay)
}
