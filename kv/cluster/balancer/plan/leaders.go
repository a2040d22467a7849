package plan

import (
	"fmt"
	"strings"

	"raftkv/shard"
)

// A node is not made leader if it is silent, sick, or keeps crashing (trial in plan.go). A sick node gets no groups, replicas or slots
// either. No leader moves for balance to a node that a live node cannot dial, as with a stale DNS entry. A leader that must leave its
// node prefers other successors, but may still choose such a node.
//
// A transfer that balances the number of leaders never lifts a node more than 7.5 % above its share of the load, or close to MinLoad.

// measure adds heat up by group, and by the node that leads it.
func (p *planner) measure() {
	for _, h := range p.in.Heat {
		if h.Slot < shard.Slots {
			p.load[h.Slot] += h.Ops()
		}
	}
	for i := range p.groups {
		g := &p.groups[i]
		g.load = p.in.FixedLoad[g.ID]
		for _, s := range g.slots {
			g.load += p.load[s]
		}
		if g.leader >= 0 {
			p.nodes[g.leader].load += g.load
		}
	}
	if p.in.HeatIncomplete != "" {
		p.note("nothing moves for load, because it is not fully known: %s", p.in.HeatIncomplete)
		return
	}
	for i := range p.nodes {
		p.busy = p.busy || p.nodes[i].load/p.nodes[i].weight >= p.opt.MinLoad
	}
}

// A leader's transfer must take at least this share of a node's fair load off
// the busiest node, or it is not worth the pause.
const leaderGain = 0.05

// leaders evens out which nodes lead, which costs no copy: by load if that is
// known, then by number, so that no node is left out while another leads two.
func (p *planner) leaders() {
	for i := range p.nodes {
		if n := &p.nodes[i]; n.ready() && !n.steady {
			soft := p.in.Nodes[n.ID]
			p.note("%s has crashed %d times lately: it gets no group to lead until it has run for %v", n.ID, soft.Crashes, trial(soft.Crashes))
		}
		if n := &p.nodes[i]; n.mayLead() && !p.mayBalanceTo(n) {
			p.note("%s cannot be reached from %s: it gets no group to lead", n.ID, strings.Join(p.in.Nodes[n.ID].UnreachableFrom, ", "))
		}
		if n := &p.nodes[i]; n.ready() && n.diskFull {
			p.note("the disk of %s is nearly full: nothing is moved to it", n.ID)
		} else if n.ready() && n.sick {
			p.note("%s has had a slow disk, or its entries did not arrive: nothing is moved to it", n.ID)
		}
	}
	before := len(p.actions)
	if p.busy {
		p.leadersByLoad()
	}
	p.leadersByCount()
	if len(p.actions) > before || p.full() {
		return
	}
	least, most := -1, 0
	for i := range p.nodes {
		if n := &p.nodes[i]; n.ready() {
			most = max(most, len(n.leads))
			if least < 0 || len(n.leads) < least {
				least = len(n.leads)
			}
		}
	}
	p.note("leaders: each node leads %d to %d groups, and no transfer would better that", max(least, 0), most)
}

func (p *planner) leadersByLoad() {
	fair, above := p.fairLoad()
	tried := make([]bool, len(p.nodes))
	for !p.full() {
		from := p.most(tried, func(n *node) float64 { return n.load / n.weight })
		if from < 0 || p.nodes[from].load/p.nodes[from].weight <= above {
			return
		}
		source := &p.nodes[from]
		peak := source.load / source.weight
		var pick *group
		to, lowest := -1, peak-leaderGain*fair
		for _, i := range source.leads {
			g := &p.groups[i]
			if !p.mayTransfer(g) || len(source.leads) < 2 { // of an only group slots are moved
				continue
			}
			for j, at := range g.on {
				n := &p.nodes[at]
				if at == from || !g.Replicas[j].Voter || !p.mayBalanceTo(n) {
					continue
				}
				if after := max((source.load-g.load)/source.weight, (n.load+g.load)/n.weight); after < lowest {
					pick, to, lowest = g, at, after
				}
			}
		}
		if pick == nil {
			tried[from] = true
			continue
		}
		p.transfer(pick, to, fmt.Sprintf("%s has more load than %s: %.1f times a node's share, and group %d is %s of that",
			source.ID, p.nodes[to].ID, peak/fair, pick.ID, percent(pick.load, source.load)))
	}
}

// mayTransfer tells whether g's lead may change for balance's sake: not while
// its members change or slots move, which its leader drives.
func (p *planner) mayTransfer(g *group) bool {
	return g.Founded && !g.changing && !g.shaky && g.migrations == 0 && !p.rests(g)
}

// mayBalanceTo reports whether a node may get a leadership for balance. Clients of a node that cannot reach it would lose that group.
func (p *planner) mayBalanceTo(n *node) bool {
	return n.mayLead() && len(p.in.Nodes[n.ID].UnreachableFrom) == 0
}

// most returns the node not tried, that is live, of which by is greatest, or -1.
func (p *planner) most(tried []bool, by func(*node) float64) int {
	best := -1
	for i := range p.nodes {
		if n := &p.nodes[i]; n.live && !tried[i] && len(n.leads) > 0 && (best < 0 || by(n) > by(&p.nodes[best])) {
			best = i
		}
	}
	return best
}

// fairLoad returns the load that a ready node of weight 1 has if all is even,
// and the load above which something is done about it.
func (p *planner) fairLoad() (fair, above float64) {
	load, weight := 0.0, 0.0
	for i := range p.nodes {
		if n := &p.nodes[i]; n.ready() {
			load += n.load
			weight += n.weight
		}
	}
	if weight > 0 {
		fair = load / weight
	}
	return fair, max(fair*p.opt.Imbalance, p.opt.MinLoad)
}

func percent(part, whole float64) string {
	if whole <= 0 {
		return "0%"
	}
	return fmt.Sprintf("%.0f%%", 100*part/whole)
}
