//go:build wasip1

package module

import (
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"raftkv/kv/node"
	"raftkv/kv/replication/transport"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/shard"
)

func reportChange(c protocol.Change) { guest.Report(protocol.Changed, string(encode(c))) }

func reportVoters(group uint32, replicas []string) {
	contactOf(group).voters = replicas
	c := protocol.Change{Kind: protocol.UsesVoters, Group: group}
	for _, replica := range replicas {
		c.Voters = append(c.Voters, shard.NodeOf(replica))
	}
	reportChange(c)
}

// reportLeadership reports the changes of Raft's own state after each step. It reads no clock, so it takes no virtual time.
func reportLeadership(n *node.Node) {
	transport.Watch = func(group uint32, _ string, request, response any) {
		if _, is := request.(*raft.TimeoutNowRequest); is && response != nil {
			reportChange(protocol.Change{Kind: protocol.HandsOver, Group: group})
		}
	}
	reported, terms := make(map[uint32]uint64), make(map[uint32]uint64)
	newest := make(map[uint32]uint64) // the highest reported term of each group
	report := func(group uint32, term uint64) {
		reportChange(protocol.Change{Kind: protocol.Leads, Group: group, Term: term})
		reported[group], terms[group], newest[group] = term, term, max(newest[group], term)
	}
	// A replica that wins during its shutdown leads for less than a step. Only its requests show that.
	transport.WatchRPC = func(p transport.RPCProgress) {
		if r, is := p.Request.(*raft.AppendEntriesRequest); is && p.Phase == transport.RPCSent && r.Term > newest[p.Group] {
			report(p.Group, r.Term)
		}
	}
	transport.WatchAck = reportAck
	guest.OnIdle = func() {
		for group := range terms {
			terms[group] = 0
		}
		for _, g := range n.OpenReplicas() {
			reportHeard(g)
			if g.Leader() == g.Replica() {
				terms[g.ID()] = g.CurrentTerm()
			}
		}
		if maps.Equal(terms, reported) {
			return
		}
		for _, group := range slices.Sorted(maps.Keys(terms)) {
			if terms[group] != reported[group] {
				report(group, terms[group])
			}
		}
	}
}
