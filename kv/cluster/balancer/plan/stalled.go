package plan

import (
	"fmt"
	"slices"
	"time"
)

// StallRest is how long a group avoids a node on which a new replica has stalled.
const StallRest = 10 * time.Minute

// Placement is a group's replica on a node, whatever its id.
type Placement struct {
	Group uint32
	Node  string
}

// stalled reports whether the i-th replica of g is a learner that is not expected to catch up.
func (p *planner) stalled(g *group, i int) bool {
	r := &g.Replicas[i]
	return !r.Voter && (p.nodes[g.on[i]].diskFull || slices.Contains(p.in.Stalled[g.ID], r.ID))
}

// avoids reports whether a replica of g has stalled on a node a short while ago.
func (p *planner) avoids(g *group, node string) bool {
	at, found := p.in.Recent.Stalled[Placement{g.ID, node}]
	return found && p.in.Now.Sub(at) < StallRest
}

// unstall gives up a stalled learner of g if the group can do without it, or another node can take its place. Otherwise
// it tries another leader once, because only the link between the two nodes may be broken. It reports whether it has acted.
func (p *planner) unstall(g *group) bool {
	for i, r := range g.Replicas {
		n := &p.nodes[g.on[i]]
		if !p.stalled(g, i) || !n.usable() || p.full() {
			continue
		}
		reason := fmt.Sprintf("the new replica of group %d on %s does not catch up with its leader %s", g.ID, n.ID, p.nodes[g.leader].ID)
		if n.diskFull {
			reason = fmt.Sprintf("the new replica of group %d on %s has a full disk", g.ID, n.ID)
		}
		switch to := p.successor(g); {
		case p.place(g) >= 0 || p.count(g).stay > p.wants(g):
			p.remove(g, i, reason)
		case n.live && !n.diskFull && to >= 0 && !p.avoids(g, r.Node) && !p.rests(g):
			p.transfer(g, to, reason)
		default:
			p.note("%s, and no other node can take it: repair that node or its network, or add a node", reason)
			continue
		}
		p.actions[len(p.actions)-1].Stalled = r.Node
		return true
	}
	return false
}
