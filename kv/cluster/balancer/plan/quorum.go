package plan

import "raftkv/shard"

// census counts a group's replicas by what they are good for.
type census struct {
	voters     int
	seats      int // voters on nodes that do not drain
	liveVoters int
	stay       int // on usable nodes, voters or not
	stayLive   int // voters on usable nodes that are live
}

func (p *planner) count(g *group) (c census) {
	for i, r := range g.Replicas {
		n := &p.nodes[g.on[i]]
		if n.usable() {
			c.stay++
		}
		if !r.Voter {
			continue
		}
		c.voters++
		if n.State != shard.Draining {
			c.seats++
		}
		if n.liveIn(g.ID) {
			c.liveVoters++
		}
		if n.running() {
			c.stayLive++
		}
	}
	return c
}

// works tells whether the group can commit, and so change its members.
func (c census) works() bool { return c.liveVoters >= c.voters/2+1 }

// possible returns how many replicas a group can have now that is to have wanted. Where two nodes are
// dead, their seats go: with five seats and three nodes none of these could die, with three seats one
// can. A single one keeps its seat: without it no more could die, and it may come back.
func (p *planner) possible(wanted int) int {
	usable, dead := 0, 0
	for i := range p.nodes {
		switch n := &p.nodes[i]; {
		case n.usable():
			usable++
		case n.State != shard.Draining:
			dead++
		}
	}
	if usable%2 == 0 && dead > 0 {
		usable++
	}
	return shard.CopiesOn(wanted, usable)
}

// wants returns how many replicas g can have now. A dead node counts only where it has a seat: none is
// kept for it elsewhere.
func (p *planner) wants(g *group) int {
	nodes := 0
	for i := range p.nodes {
		if n := &p.nodes[i]; n.usable() || n.State != shard.Draining && g.On(n.ID) != nil {
			nodes++
		}
	}
	return shard.CopiesOn(p.want, nodes)
}

// removable tells whether the group is still as safe as it can be without its
// i-th replica, of which it is to have want: live voters without it are a quorum
// of what remains, and as many as are wanted. Nodes that drain may take a group
// below want if there is no other node to go to. A dead one only has to leave as many
// seats as are wanted, whoever has them.
func (p *planner) removable(g *group, i, want int) bool {
	c := p.count(g)
	n, r := &p.nodes[g.on[i]], &g.Replicas[i]
	if !c.works() || g.leader == g.on[i] {
		return false
	}
	if !r.Voter {
		return true
	}
	if n.State == shard.Draining {
		want = min(want, p.usable())
	}
	live := c.liveVoters
	if n.liveIn(g.ID) {
		live--
	}
	stay := c.stayLive
	if n.running() {
		stay--
	}
	if n.dead && n.State != shard.Draining {
		stay = c.seats - 1
	}
	return stay >= max(want, 1) && live >= (c.voters-1)/2+1
}

// usable returns how many nodes replicas can stay on.
func (p *planner) usable() (count int) {
	for i := range p.nodes {
		if p.nodes[i].usable() {
			count++
		}
	}
	return count
}

// ready returns how many nodes can be given something.
func (p *planner) ready() (count int) {
	for i := range p.nodes {
		if p.nodes[i].ready() {
			count++
		}
	}
	return count
}
