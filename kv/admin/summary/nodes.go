package summary

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"raftkv/kv/cluster/reports"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
	"raftkv/shard"
)

const (
	// answerTimeout is how long a node may take to answer before it is shown as unresponsive.
	answerTimeout = int64(reports.AnswersWithin / time.Millisecond)
	// peerTimeout is the time without a message after which a node has lost a peer.
	peerTimeout = int64(reports.AliveFor / time.Millisecond)
	// startupGrace is how long a started node may take to find its groups' leaders.
	startupGrace = 20_000 // ms
	// maxRoundTrip is the part of a wait for an answer that counts as the network's. The rest has passed before the node read
	// its clock, as when it was frozen.
	maxRoundTrip = 50 // ms
)

// node is the observer's state for one node.
type node struct {
	id     string
	status wire.NodeStatus
	past   wire.Past
	offset int64 // our clock minus the node's

	lastStep            int64         // the last step that it reported, on its own clock
	answeredAt          int64         // when it last answered, 0: never
	answerRequestedAt   int64         // when that answer was requested
	loading             bool          // it says that it opens its replicas, and no more
	pendingSince        int64         // time of the oldest unanswered request; 0: none
	gone                bool          // nothing listens there
	exitReason          wire.ExitKind // as known to the process that started it
	failure             string        // why the last request failed, unless it was refused or timed out
	indirect            bool          // only other nodes reach it, and past is made from their status
	stateSeenAt         int64         // when state was first observed
	state               State
	since               int64
	previousState       State          // before
	joinedAt, drainedAt int64          // see Node
	rates               map[string]int // messages a second, by node
}

// toLocalTime converts a time on the node's clock to the observer's clock.
func (n *node) toLocalTime(ms int64) int64 { return ms + n.offset }

func (n *node) is(states ...State) bool { return slices.Contains(states, n.state) }

func (n *node) recordAnswer(asked, now int64, past wire.Past) {
	if n.answeredAt == 0 {
		n.offset = now - min(now-asked, maxRoundTrip)/2 - past.NowMS
	}
	// It has read its clock between question and answer. What fits that stays, or all times would tremble.
	n.offset = min(max(n.offset, asked-past.NowMS-1), now-past.NowMS+1)
	before := n.past
	n.rates = make(map[string]int)
	for _, p := range past.Peers {
		at := slices.IndexFunc(before.Peers, func(b wire.PastPeer) bool { return b.Node == p.Node })
		if ms := past.NowMS - before.NowMS; at >= 0 && ms > 0 && p.Sent >= before.Peers[at].Sent {
			n.rates[p.Node] = int((p.Sent - before.Peers[at].Sent) * 1000 / uint64(ms))
		}
	}
	n.lastStep = n.reportedUntil()
	n.past, n.answeredAt, n.pendingSince, n.gone, n.exitReason = past, now, 0, false, ""
	n.answerRequestedAt, n.loading, n.failure, n.indirect = asked, false, "", false
}

// reportedUntil returns the start of the newest step that the node has reported, on its own clock.
func (n *node) reportedUntil() int64 {
	if len(n.past.Steps) == 0 {
		return n.lastStep
	}
	return n.past.Steps[len(n.past.Steps)-1].AtMS
}

// howEnded says how the node's process has ended.
func (n *node) howEnded() wire.ExitKind { return cmp.Or(n.exitReason, n.status.Ended) }

// group returns the node's replica of a group as last reported, or nil.
func (n *node) group(id uint32) *wire.PastGroup {
	for i := range n.past.Groups {
		if n.past.Groups[i].ID == id {
			return &n.past.Groups[i]
		}
	}
	return nil
}

// inContactWith reports whether the node has recently received a message from another node.
func (n *node) inContactWith(other string) bool {
	for _, p := range n.past.Peers {
		if p.Node == other {
			return p.HeardMS >= 0 && p.HeardMS < peerTimeout
		}
	}
	return false
}

// updateNodeStates determines each node's state and since when it holds.
func (c *Observer) updateNodeStates(now int64) {
	for _, n := range c.nodes {
		is := c.stateOf(n, now)
		if is == n.state {
			continue
		}
		first := n.state == ""
		if n.state != Starting { // keep the state from before the start: it shows whether the node was unavailable
			n.previousState = n.state
		}
		n.state, n.since, n.stateSeenAt = is, now, now
		switch {
		case is == Dead || is == Unresponsive:
			n.since = cmp.Or(n.answeredAt, c.lastContactWith(n.id), now)
		case is == CutOff:
			n.since = cmp.Or(c.lastContactWith(n.id), now)
		case first || n.previousState == Dead:
			n.since = now - n.past.UptimeMS
		}
		c.recordNodeFailure(n, now)
	}
}

func (c *Observer) stateOf(n *node, now int64) State {
	switch {
	case n.indirect && len(c.nodes) > 1 && c.hasFault(n, faultinject.Isolate):
		return CutOff
	case n.indirect:
		return Up
	case c.isDead(n):
		return Dead
	case n.pendingSince > 0 && (now-n.pendingSince > answerTimeout || now-n.pendingSince >= stepMS && c.hasFault(n, faultinject.Pause)):
		return Unresponsive
	case n.answeredAt == 0 || n.loading:
		return Starting // it has not reported yet
	case len(c.nodes) > 1 && c.hasFault(n, faultinject.Isolate) || c.isCutOff(n, now):
		return CutOff
	case n.state != Up && n.past.UptimeMS < startupGrace && n.knowsNoLeader():
		return Starting
	}
	return Up
}

// knowsNoLeader reports whether the node has not yet known a leader of any of its groups.
func (n *node) knowsNoLeader() bool {
	return len(n.past.Groups) > 0 && len(n.past.Leaders) == 0 &&
		!slices.ContainsFunc(n.past.Groups, func(g wire.PastGroup) bool { return g.Leader != "" })
}

// campaigns reports whether the node asks for votes. Two followers may otherwise have no contact because they need none.
func (n *node) campaigns() bool {
	return slices.ContainsFunc(n.past.Groups, func(g wire.PastGroup) bool { return g.Role == wire.RoleCandidate })
}

// answeringBesides lists the other nodes that answer the observer.
func (c *Observer) answeringBesides(n *node, now int64) (others []*node) {
	for _, other := range c.nodes {
		overdue := other.pendingSince > 0 && now-other.pendingSince > stepReportDelay
		if other != n && !other.gone && !other.loading && other.answeredAt > 0 && !overdue {
			others = append(others, other)
		}
	}
	return others
}

// reachesAny reports whether a node has contact, in either direction, with one of some nodes.
func (n *node) reachesAny(others []*node) bool {
	return slices.ContainsFunc(others, func(other *node) bool { return n.inContactWith(other.id) || other.inContactWith(n.id) })
}

// isAlone reports whether a node answers the observer but has no contact with any other node that does.
func (c *Observer) isAlone(n *node, now int64) bool {
	others := c.answeringBesides(n, now)
	return len(others) > 0 && !n.reachesAny(others) && n.past.UptimeMS > peerTimeout
}

// campaignsAlone reports whether a node asks for votes and is alone, although it has had the time to reach another node.
// After a start or a freeze, neither the node nor its peers have heard from each other yet.
func (c *Observer) campaignsAlone(n *node, now int64) bool {
	hadTime := func(n *node) bool {
		return n.past.UptimeMS > peerTimeout && (n.previousState != Unresponsive || now-n.stateSeenAt > peerTimeout)
	}
	return !n.indirect && n.campaigns() && c.isAlone(n, now) && hadTime(n) && slices.ContainsFunc(c.answeringBesides(n, now), hadTime)
}

// isCutOff reports whether a node is alone while other nodes reach each other, or has been alone ever since. Of two nodes without
// contact, either may have the fault.
func (c *Observer) isCutOff(n *node, now int64) bool {
	others := c.answeringBesides(n, now)
	return c.isAlone(n, now) && (n.state == CutOff || slices.ContainsFunc(others, func(other *node) bool { return other.reachesAny(others) }))
}

// lastContactWith returns the last time that any node had a message from this node, or 0.
func (c *Observer) lastContactWith(id string) (last int64) {
	for _, n := range c.nodes {
		for _, p := range n.past.Peers {
			if p.Node == id && p.HeardMS >= 0 {
				last = max(last, n.toLocalTime(n.past.NowMS-p.HeardMS))
			}
		}
	}
	return last
}

// lacksUsers reports whether a responsive node knows that this node has missed a change of the ACL users.
func (c *Observer) lacksUsers(id string) bool {
	for _, n := range c.nodes {
		if n.is(Up, Starting, CutOff) && slices.ContainsFunc(n.past.Peers, func(p wire.PastPeer) bool { return p.Node == id && p.LacksUsers }) {
			return true
		}
	}
	return false
}

func (c *Observer) listNodes(now int64, groups []Group) []Node {
	out := []Node{}
	for _, id := range slices.Sorted(maps.Keys(c.nodes)) {
		n := c.nodes[id]
		is := Node{
			ID: id, Redis: n.status.Redis, HTTP: n.status.HTTP, State: n.state, SinceMS: n.since, PreviousState: n.previousState, Leads: []uint32{},
			Memory: n.status.Memory, Disk: n.status.Disk, LacksUsers: c.lacksUsers(id), JoinedMS: n.joinedAt, DrainedMS: n.drainedAt,
		}
		if mapped := c.shardMap.Node(id); mapped != nil {
			is.Draining = mapped.State == shard.Draining
		}
		is.Unreachable = n.unreachableReason()
		switch {
		case n.is(Up, Starting, CutOff):
			is.Problem, is.Unsafe, is.Damaged = n.past.Problem, n.past.Unsafe, n.past.Damaged
			is.Problems, is.Alone = n.past.Problems, c.campaignsAlone(n, now)
			is.Degraded, is.Version = n.past.Degraded, n.status.Version
		case n.state == Dead:
			is.ExitReason = n.howEnded()
		}
		for _, g := range groups {
			if g.Leader == id {
				is.Leads = append(is.Leads, g.ID)
			}
			if g.Leader == id && c.balancerChose(&g) {
				is.Assigned = append(is.Assigned, g.ID)
			}
		}
		out = append(out, is)
	}
	return out
}

// links lists the connections of all nodes, both ways.
func (c *Observer) links() []Link {
	out := []Link{}
	ids := slices.Sorted(maps.Keys(c.nodes))
	for _, from := range ids {
		for _, to := range ids {
			if from != to {
				n := c.nodes[from]
				link := Link{From: from, To: to, Cut: c.isCut(from, to)}
				if !link.Cut && n.is(Up, Starting, CutOff) && c.nodes[to].is(Up, Starting, CutOff) {
					link.Rate = n.rates[to]
				}
				out = append(out, link)
			}
		}
	}
	return out
}
