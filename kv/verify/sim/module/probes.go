//go:build wasip1

package main

import (
	"fmt"
	"time"

	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/protocol"
)

// probes is this process's probe.Simulator. No method blocks while it uses a map, and there is one thread.
var probes = &prober{stalls: make(map[probe.Point]time.Duration), terms: make(map[uint32]uint64)}

type prober struct {
	bug    probe.Bug
	stalls map[probe.Point]time.Duration
	terms  map[uint32]uint64 // that this process has last claimed to lead, by group
}

func (p *prober) Planted(bug probe.Bug) bool { return bug == p.bug }

func (*prober) Reached(state probe.State) { guest.Report(protocol.Reached, string(state)) }

func (p *prober) Claim(fact probe.Fact, group uint32, number uint64, value string) {
	if fact == probe.LeaderOfTerm {
		if p.terms[group] == number { // each heartbeat repeats it
			return
		}
		p.terms[group] = number
	}
	claim(fmt.Sprintf("group %d, %s %d", group, fact, number), value)
}

func (p *prober) Stall(point probe.Point) { time.Sleep(p.stalls[point]) }
