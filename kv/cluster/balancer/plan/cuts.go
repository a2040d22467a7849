package plan

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/shard"
)

// avoidCuts moves leaders to nodes with fewer cut links, because a node serves only the groups whose leader it reaches.
// It reports whether it has moved the leader of group 0. The plan then ends: the next leader reaches the others directly.
func (p *planner) avoidCuts() (movesController bool) {
	if record := p.in.Map.Group(shard.Controller); record != nil {
		g := p.view(record)
		busy := slices.ContainsFunc(p.actions, func(a Action) bool { return a.Group == g.ID && a.Replica != "" || a.Kind == TransferLeader })
		if to := p.betterConnected(&g); to >= 0 && !busy && !p.full() {
			p.do(Action{Kind: TransferLeader, Group: g.ID, Node: p.nodes[to].ID, Reason: p.cutReason(&g)})
			return true
		}
	}
	for i := range p.groups {
		g := &p.groups[i]
		if to := p.betterConnected(g); to >= 0 && !p.full() && !slices.ContainsFunc(p.actions, func(a Action) bool { return a.Group == g.ID }) {
			p.transfer(g, to, p.cutReason(g))
		}
	}
	return false
}

// betterConnected returns the healthy voter of g with the lowest cutCost, if its leader's is higher and reaches it, or -1.
func (p *planner) betterConnected(g *group) int {
	if !g.Founded || g.leader < 0 || p.rests(g) {
		return -1
	}
	leader, best := &p.nodes[g.leader], -1
	lowest := leader.cutCost(g)
	for i, at := range g.on {
		n := &p.nodes[at]
		if !g.Replicas[i].Voter || !n.ready() || !n.prompt || !n.steady || n.sick || slices.Contains(leader.cuts, n.ID) {
			continue
		}
		if cost := n.cutCost(g); cost < lowest || cost == lowest && best >= 0 && p.fitter(at, best) {
			best, lowest = at, cost
		}
	}
	return best
}

// cutCost counts the node's cut links. One to a replica of g counts twice: that replica would also fall behind.
func (n *node) cutCost(g *group) (cost int) {
	for _, peer := range n.cuts {
		cost++
		if g.On(peer) != nil {
			cost++
		}
	}
	return cost
}

func (p *planner) cutReason(g *group) string {
	leader := &p.nodes[g.leader]
	return fmt.Sprintf("%s cannot reach %s", leader.ID, strings.Join(leader.cuts, ", "))
}
