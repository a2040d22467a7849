package summary

import "raftkv/kv/wire"

// handover is the balancer's newest choice of a group's leader.
type handover struct {
	node string
	term uint64 // in which that node has taken over; 0: not yet
}

// recordHandover follows the balancer's choices of leaders in the stream of events.
func (c *Observer) recordHandover(e *wire.Event) {
	switch h := c.handovers[e.Group]; {
	case e.Kind == wire.EventLetLead:
		c.handovers[e.Group] = handover{node: e.Node}
	case e.Kind == wire.EventLeader && h.node == e.Node && h.term == 0:
		c.handovers[e.Group] = handover{node: e.Node, term: e.Term}
	case e.Kind == wire.EventLeader, e.Kind == wire.EventLetLeadFailed:
		delete(c.handovers, e.Group)
	}
}

// balancerChose reports whether a group has its current leader by the balancer's choice.
func (c *Observer) balancerChose(g *Group) bool {
	h := c.handovers[g.ID]
	return h.node == g.Leader && (h.term == 0 || h.term == g.Term)
}
