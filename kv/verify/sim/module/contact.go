//go:build wasip1

package module

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/group"
	"raftkv/kv/verify/sim/protocol"
)

// This file reports the real contact between leaders and followers. The process has one thread, so it needs no lock.

// contactStep is the precision of these reports. One for each request would slow the simulator down.
const contactStep = 2 * time.Millisecond

// contact is the state of one replica.
type contact struct {
	replica *group.Group // nil before the end of its first step
	voters  []string

	term             uint64
	answered         map[string]time.Time // by peer: when the newest request of term was sent that it has answered
	confirmed, heard time.Time            // as last reported
}

var contacts = make(map[uint32]*contact)

func contactOf(id uint32) *contact {
	if contacts[id] == nil {
		contacts[id] = new(contact)
	}
	return contacts[id]
}

// reportHeard is called after each step.
func reportHeard(g *group.Group) {
	c, leader := contactOf(g.ID()), g.Leader()
	c.replica = g
	if !probes.audited { // no probe reports the voters
		c.voters = nil
		for _, s := range g.Servers() {
			if s.Suffrage == raft.Voter {
				c.voters = append(c.voters, string(s.ID))
			}
		}
	}
	if heard := g.LeaderHeard(); leader != "" && leader != g.Replica() && heard.Sub(c.heard) >= contactStep {
		c.heard = heard
		reportChange(protocol.Change{Kind: protocol.Heard, Group: g.ID(), Term: g.CurrentTerm(), Time: heard})
	}
}

// reportAck ignores an answer that arrives after the leadership has ended, because that confirms nothing to a client.
func reportAck(id uint32, peer raft.ServerID, term uint64, sent time.Time) {
	c := contactOf(id)
	g := c.replica
	if g == nil || g.Leader() != g.Replica() || g.CurrentTerm() != term {
		return
	}
	if c.term != term {
		c.term, c.answered, c.confirmed = term, make(map[string]time.Time), time.Time{}
	}
	if sent.After(c.answered[string(peer)]) {
		c.answered[string(peer)] = sent
	}
	var times []time.Time
	for _, voter := range c.voters {
		if voter != string(g.Replica()) {
			times = append(times, c.answered[voter])
		}
	}
	needed := len(c.voters)/2 + 1 - (len(c.voters) - len(times)) // besides the leader's own vote
	if needed == 0 || needed > len(times) {
		return
	}
	slices.SortFunc(times, time.Time.Compare)
	if confirmed := times[len(times)-needed]; confirmed.Sub(c.confirmed) >= contactStep {
		c.confirmed = confirmed
		reportChange(protocol.Change{Kind: protocol.Confirmed, Group: id, Term: term, Time: confirmed})
	}
}
