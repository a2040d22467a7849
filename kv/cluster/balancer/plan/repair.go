package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"raftkv/shard"
)

// repair gives each group as many replicas on usable nodes as it is to have. A
// new one is added first; an old one goes when the group is safe without it.
func (p *planner) repair() {
	order := make([]int, 0, len(p.groups))
	live := make([]int, len(p.groups))
	for i := range p.groups {
		g := &p.groups[i]
		c := p.count(g)
		live[i] = c.stayLive
		switch {
		case !g.Founded && !c.works():
			p.note("group %d waits to be founded: %d of its %d replicas live; start their nodes, or remove the group", g.ID, c.liveVoters, c.voters)
		case !g.Founded:
		case !c.works():
			p.note("group %d has no quorum, only %d of %d voters live: start their nodes again", g.ID, c.liveVoters, c.voters)
		case g.leader < 0:
			p.note("group %d has no leader yet: its members stay as they are", g.ID)
		default:
			order = append(order, i)
		}
	}
	// The group that has least to lose goes first.
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(live[a], live[b]) })
	short := 0
	for _, i := range order {
		g := &p.groups[i]
		if p.unstall(g) {
			continue
		}
		left := p.leave(g)
		if !p.replenish(g) {
			short++
		}
		if !left { // its replica could be removed before its lead has moved
			p.release(g)
		}
	}
	for _, i := range order {
		p.shrink(&p.groups[i])
	}
	for i := range p.nodes {
		if n := &p.nodes[i]; n.State == shard.Draining && n.replicas > 0 {
			p.note("%s is draining and still holds %d replicas", n.ID, n.replicas)
		}
	}
	switch {
	case short > 0 && p.ready() < p.opt.Replicas:
		p.note("%d groups have less than %d replicas on usable nodes: only %d such nodes live", short, p.opt.Replicas, p.ready())
	case short > 0:
		p.note("%d groups have less than %d replicas on usable nodes: replicas are added a few at a time", short, p.opt.Replicas)
	case len(order) > 0 && len(order) == len(p.groups):
		p.note("every group has the replicas that it is to have, or they are being added")
	}
}

// leave hands on the lead of a group whose leader drains, and tells whether it
// did.
func (p *planner) leave(g *group) bool {
	from := &p.nodes[g.leader]
	if from.State != shard.Draining || p.rests(g) || p.full() {
		return false
	}
	to := p.successor(g)
	if to >= 0 {
		p.transfer(g, to, from.ID+" is draining")
	}
	return to >= 0
}

// replenish adds a replica where one is missing, and tells whether none is then.
func (p *planner) replenish(g *group) bool {
	have := p.count(g).stay
	want := shard.CopiesOn(p.want, p.room(g))
	if have >= want {
		return have >= p.opt.Replicas
	}
	if p.adds <= 0 || p.full() {
		return false
	}
	to := p.place(g)
	if to < 0 { // a doubtful node is better than none
		to = p.placeAmong(g, (*node).running)
	}
	if to < 0 {
		p.note("group %d needs another replica, and no node that answers and has free disk can take it", g.ID)
		return false
	}
	reason := fmt.Sprintf("group %d has %d of %d replicas", g.ID, have, want)
	for _, at := range g.on {
		if n := &p.nodes[at]; !n.usable() {
			reason = p.why(n)
			break
		}
	}
	p.add(g, to, reason)
	return true
}

// release removes one replica from a node that is dead or drains.
func (p *planner) release(g *group) {
	for i := range g.Replicas {
		n := &p.nodes[g.on[i]]
		if !n.usable() && !p.full() && p.removable(g, i, p.wants(g)) {
			p.remove(g, i, p.why(n))
			return
		}
	}
}

// shrink removes the worst replica of a group that has too many: the one on the
// node that holds most.
func (p *planner) shrink(g *group) {
	c, want := p.count(g), p.wants(g)
	if c.stay <= want {
		return
	}
	worst := -1
	for i, at := range g.on {
		if !p.nodes[at].usable() {
			continue
		}
		// Where two hold as much, the one that does not lead goes: that is one step less.
		if worst < 0 || p.fuller(at, g.on[worst]) || !p.fuller(g.on[worst], at) && g.on[worst] == g.leader {
			worst = i
		}
	}
	at := g.on[worst]
	p.nodes[at].replicas-- // it counts as gone, for those who spread
	if g.changing || p.full() {
		return
	}
	g.changing = true
	reason := fmt.Sprintf("group %d has %d replicas and wants %d; of their nodes %s holds most", g.ID, c.stay, want, p.nodes[at].ID)
	switch {
	case p.removable(g, worst, want):
		p.do(Action{Kind: RemoveReplica, Group: g.ID, Node: p.nodes[at].ID, Replica: g.Replicas[worst].ID, Reason: reason})
	case at == g.leader && c.stayLive > want && !p.rests(g):
		if to := p.successor(g); to >= 0 {
			p.transfer(g, to, reason+", and it leads")
		}
	}
}

// why says why replicas leave a node that is not usable.
func (p *planner) why(n *node) string {
	if n.State == shard.Draining {
		return n.ID + " is draining"
	}
	return fmt.Sprintf("%s has been silent for more than %s", n.ID, p.opt.ReplaceAfter)
}

// fuller tells whether node a holds more replicas for its weight than node b. One
// that holds two is always fuller than one whose only replica lets it lead.
func (p *planner) fuller(a, b int) bool {
	x, y := &p.nodes[a], &p.nodes[b]
	if (x.replicas < 2) != (y.replicas < 2) {
		return y.replicas < 2
	}
	return float64(x.replicas)/x.weight > float64(y.replicas)/y.weight
}

// emptier orders nodes by how much they would hold with one replica more. A node
// that holds nothing comes first, whatever its weight: it could lead nothing.
func (p *planner) emptier(a, b int) int {
	x, y := &p.nodes[a], &p.nodes[b]
	if (x.replicas == 0) != (y.replicas == 0) {
		return cmp.Compare(min(x.replicas, 1), min(y.replicas, 1))
	}
	return cmp.Compare(float64(x.replicas+1)/x.weight, float64(y.replicas+1)/y.weight)
}

// room counts the nodes that can have a replica of g in the end.
func (p *planner) room(g *group) (count int) {
	for i := range p.nodes {
		if n := &p.nodes[i]; n.running() || n.State != shard.Draining && g.On(n.ID) != nil {
			count++
		}
	}
	return count
}

// place returns the ready node with free disk and without a replica of g that would hold least, or -1. It skips the
// nodes that g avoids.
func (p *planner) place(g *group) int {
	return p.placeAmong(g, func(n *node) bool { return n.ready() && !p.avoids(g, n.ID) })
}

func (p *planner) placeAmong(g *group, fit func(*node) bool) int {
	best := -1
	for i := range p.nodes {
		n := &p.nodes[i]
		if fit(n) && !n.sick && g.On(n.ID) == nil && (best < 0 || p.emptier(i, best) < 0) {
			best = i
		}
	}
	return best
}

// successor returns the live voter of g, other than its leader, that leads
// least, or -1. One that may have died just now, or may soon, is taken if there is no other.
// A sick one would hand the group back to a healthy leader. The voters take turns, because the leader may
// not reach the one that was chosen last.
func (p *planner) successor(g *group) int {
	best := -1
	offered := func(at int) time.Time { return p.in.Recent.Offered[Placement{g.ID, p.nodes[at].ID}] }
	better := func(at int) bool {
		return best < 0 || offered(at).Before(offered(best)) || offered(at).Equal(offered(best)) && p.fitter(at, best)
	}
	for i, at := range g.on {
		handsBack := p.nodes[at].sick && !p.nodes[g.leader].sick
		usable := p.nodes[at].usable() && p.nodes[at].liveIn(g.ID)
		if g.Replicas[i].Voter && at != g.leader && usable && !handsBack && better(at) {
			best = at
		}
	}
	return best
}

// fitter tells whether one ready node shall rather lead a group than another.
func (p *planner) fitter(one, other int) bool {
	a, b := &p.nodes[one], &p.nodes[other]
	if a.mayLead() != b.mayLead() {
		return a.mayLead()
	}
	if p.mayBalanceTo(a) != p.mayBalanceTo(b) {
		return p.mayBalanceTo(a)
	}
	return float64(len(a.leads))/a.weight < float64(len(b.leads))/b.weight
}

// rests tells whether the group was told to change its leader a short while ago.
func (p *planner) rests(g *group) bool {
	told, found := p.in.Recent.Leaders[g.ID]
	return found && p.in.Now.Sub(told) < p.opt.LeaderRest
}

func (p *planner) add(g *group, to int, reason string) {
	g.changing = true
	p.adds--
	p.nodes[to].replicas++
	p.do(Action{Kind: AddReplica, Group: g.ID, Node: p.nodes[to].ID, Reason: reason})
}

func (p *planner) remove(g *group, i int, reason string) {
	g.changing = true
	p.nodes[g.on[i]].replicas--
	p.do(Action{Kind: RemoveReplica, Group: g.ID, Node: g.Replicas[i].Node, Replica: g.Replicas[i].ID, Reason: reason})
}

// transfer lets another node lead g, and counts its load there.
func (p *planner) transfer(g *group, to int, reason string) {
	at := p.group(g.ID)
	from := &p.nodes[g.leader]
	from.leads = slices.DeleteFunc(from.leads, func(i int) bool { return i == at })
	from.load -= g.load
	p.nodes[to].leads = append(p.nodes[to].leads, at)
	p.nodes[to].load += g.load
	g.leader = to
	g.changing = true
	p.do(Action{Kind: TransferLeader, Group: g.ID, Node: p.nodes[to].ID, Reason: reason})
}
