package summary

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"raftkv/kv/wire"
	"raftkv/shard"
)

// memory is for how long an Observer remembers what happened.
const memory = 10 * 60 * 1000 // ms

// Observer is what is known of a cluster: what its nodes tell is put in, a scene comes out. It
// asks nobody and reads no clock, and one goroutine uses it at a time. All times are Unix ms by
// the clock of who looks.
type Observer struct {
	nodes  map[string]*node
	status wire.Status
	asked  int64 // when somebody was asked for it
	reigns map[reignID]Reign
	heard  map[reignID]int64 // when the leader before a reign was heard of last
	broken []Broken
	shall  shard.Map // where replicas shall be
	moves  []Move
	moved  []Moved
	steps  steps
	events []wire.Event // the newest
	told   uint64       // how many there have been

	faults      []wire.FaultStatus // that are active
	faultsAsked int64              // when was asked for them

	traffic Traffic
	load    Load
}

// reignID names a reign: a term has one leader.
type reignID struct {
	group uint32
	term  uint64
}

// NewObserver returns one of which nothing is known.
func NewObserver() *Observer {
	return &Observer{nodes: make(map[string]*node), reigns: make(map[reignID]Reign), heard: make(map[reignID]int64), steps: newSteps()}
}

// Status takes what a node says of the whole cluster, which it was asked for at a time.
func (c *Observer) Status(asked int64, status wire.Status) {
	c.status, c.asked = status, asked
	listed := make(map[string]bool)
	for i := range status.Nodes {
		is := &status.Nodes[i]
		listed[is.ID] = true
		if c.nodes[is.ID] == nil {
			c.nodes[is.ID] = &node{id: is.ID}
		}
		c.nodes[is.ID].status = *is
	}
	maps.DeleteFunc(c.nodes, func(id string, _ *node) bool { return !listed[id] }) // removed
}

// Heard takes what a node says of itself, which it was asked for at one time and answered at
// another.
func (c *Observer) Heard(id string, asked, now int64, past wire.Past) {
	n := c.nodes[id]
	if n == nil {
		return // it was removed
	}
	ended := now
	if n.answer > 0 && past.UptimeMS < now-n.answer { // it has started since it was heard of last
		ended = n.answer
	}
	n.answered(asked, now, past)
	for _, r := range past.Reigns {
		if r.Group == shard.Controller {
			continue
		}
		at := reignID{r.Group, r.Term}
		reign := Reign{Group: r.Group, Node: id, Term: r.Term, FromMS: n.ours(r.FromMS)}
		if r.ToMS > 0 {
			reign.ToMS = n.ours(r.ToMS)
		}
		c.reigns[at] = reign
		if r.HeardMS > 0 {
			c.heard[at] = n.ours(r.HeardMS)
		}
	}
	for at, r := range c.reigns {
		over := !slices.ContainsFunc(past.Reigns, func(p wire.PastReign) bool { return p.Group == at.group && p.Term == at.term })
		if r.Node == id && r.ToMS == 0 && over && r.FromMS < now-late {
			r.ToMS = max(r.FromMS, ended)
			c.reigns[at] = r
		}
	}
	c.steps.add(id, n, past.Steps)
}

// late is how much later one node may tell of something than another.
const late = 1000 // ms

// Map takes where the replicas of groups shall be: a node that reaches no others does not know
// who else has one.
func (c *Observer) Map(m shard.Map) { c.shall = m }

// Asked notes that a node is asked for itself.
func (c *Observer) Asked(id string, now int64) {
	if n := c.nodes[id]; n != nil && n.asked == 0 {
		n.asked = now
	}
}

// Missed notes that a node has not answered. Gone says that nothing listens at its address, and ended
// how its process has ended, if that is known.
func (c *Observer) Missed(id string, gone bool, ended wire.Ended) {
	if n := c.nodes[id]; n != nil {
		n.gone, n.ended = gone, ended
	}
}

// Loading notes that a node runs and opens its replicas, which may take minutes.
func (c *Observer) Loading(id string) {
	if n := c.nodes[id]; n != nil {
		n.told = n.toldUntil()
		n.past, n.asked, n.gone, n.ended, n.loading = wire.Past{}, 0, false, "", true
	}
}

// Known tells whether each node has answered, or has had the time to: a scene of fewer would call
// those well of which nothing is known.
func (c *Observer) Known(now int64) bool {
	for _, n := range c.nodes {
		if n.answer == 0 && !n.gone && !n.loading && (n.asked == 0 || now-n.asked <= silence) {
			return false
		}
	}
	return len(c.nodes) > 0
}

// Rest notes that nobody asks any more: how the nodes are is not known when somebody does again.
func (c *Observer) Rest() {
	for _, n := range c.nodes {
		n.told = n.toldUntil()
		n.past, n.answer, n.asked, n.gone, n.loading = wire.Past{}, 0, 0, false, false
	}
}

// Moves takes the migrations that are under way.
func (c *Observer) Moves(list []wire.Migration) {
	c.moves = nil
	for _, m := range list {
		move := Move{Slots: shard.SlotCount(m.Slots), From: m.From, To: m.To, Reason: m.Reason}
		if m.Progress != nil {
			move.Percent = m.Progress.Percent()
		}
		c.moves = append(c.moves, move)
	}
}

// Event takes what the cluster tells of itself.
func (c *Observer) Event(e wire.Event) {
	const most = 1000
	if len(c.events) == most {
		c.events = slices.Delete(c.events, 0, most/10)
	}
	c.events = append(c.events, e)
	c.told++
	if _, slots, ok := strings.Cut(e.Text, " begins: "); ok && e.Kind == "start-migration" {
		c.moved = append(c.moved, Moved{AtMS: e.Time.UnixMilli(), Text: slots, Reason: e.Reason})
	}
	if e.Kind != wire.EventLeader || e.Group == shard.Controller || e.Node == "" {
		return
	}
	// The leader tells its reign itself, and better; this one may be dead by now.
	at := reignID{e.Group, e.Term}
	if _, known := c.reigns[at]; !known {
		c.reigns[at] = Reign{Group: e.Group, Node: e.Node, Term: e.Term, FromMS: e.Time.UnixMilli()}
	}
}

// Traffic takes how the load goes whose answers are checked. A wrong answer is told of once it is known
// what was broken then: the reason belongs to it.
func (c *Observer) Traffic(now int64, t Traffic) {
	if w := t.Wrong; w != nil && w.AtMS > c.faultsAsked && now-w.AtMS < judgedWithin {
		t.Wrong, t.Wrongs, t.Since = c.traffic.Wrong, c.traffic.Wrongs, c.traffic.Since
	}
	c.traffic = t
}

// Scene returns the cluster as it is, without steps and events: see News.
func (c *Observer) Scene(now int64) Scene {
	c.forget(now)
	c.steps.settle(now)
	out := Scene{AtMS: now, Traffic: c.traffic, Steps: []Step{}, Events: []wire.Event{}, Buttons: []Button{}}
	c.settleFaults(now)
	c.settleNodes(now)
	out.Groups = c.groups()
	out.Nodes = c.listNodes(out.Groups)
	out.Links = c.links()
	out.MayDie = c.mayDie()
	out.Reigns = c.listReigns()
	out.Gaps = c.gaps(now, out.Reigns, out.Groups)
	out.Broken = append([]Broken{}, c.broken...)
	out.Moves = append([]Move{}, c.moves...)
	out.Moved = append([]Moved{}, c.moved...)
	out.Now = c.steps.rates(now)
	out.Traffic.Wrong = explained(&out)
	out.Say = Tell(&out)
	return out
}

// mayDie is shard.Map.MayDie, or -1 as long as the map is not known.
func (c *Observer) mayDie() int {
	if len(c.shall.Groups) == 0 {
		return -1
	}
	return c.shall.MayDie(func(n *shard.Node) bool {
		is := c.nodes[n.ID]
		return is != nil && is.is(Up, Starts) && !is.loading
	})
}

// Seen is how far somebody has read the news of a Cluster.
type Seen struct{ steps, events uint64 }

// News returns the steps that changed and the events that came since, and how far that is. For
// the zero Seen it is all that is remembered.
func (c *Observer) News(since Seen) ([]Step, []wire.Event, Seen) {
	events := c.events[len(c.events)-int(min(c.told-since.events, uint64(len(c.events)))):]
	return c.steps.since(since.steps), slices.Clone(events), Seen{c.steps.version, c.told}
}

// forget drops what is too old to be shown.
func (c *Observer) forget(now int64) {
	old := now - memory
	maps.DeleteFunc(c.reigns, func(_ reignID, r Reign) bool { return r.ToMS > 0 && r.ToMS < old })
	maps.DeleteFunc(c.heard, func(id reignID, _ int64) bool { _, known := c.reigns[id]; return !known })
	c.broken = slices.DeleteFunc(c.broken, func(b Broken) bool { return b.ToMS > 0 && b.ToMS < old })
	c.moved = slices.DeleteFunc(c.moved, func(m Moved) bool { return m.AtMS < now-remembered })
	c.load.Columns = slices.DeleteFunc(c.load.Columns, func(h HeatColumn) bool { return h.AtMS < old })
	c.steps.forget(old)
}

// listReigns ends each reign when the next one of its group begins, if its leader could not
// tell, and sorts them.
func (c *Observer) listReigns() []Reign {
	list := slices.SortedFunc(maps.Values(c.reigns), func(a, b Reign) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Term, b.Term))
	})
	for i := range list {
		r := &list[i]
		if leader := c.nodes[r.Node]; r.ToMS == 0 && leader != nil && !leader.is(Up, Starts, CutOff) {
			r.ToMS = max(r.FromMS, leader.since)
		} else if r.ToMS == 0 && leader != nil && leader.loading {
			r.ToMS = max(r.FromMS, cmp.Or(leader.answer, c.lastHeard(r.Node)))
		}
		if i+1 == len(list) || list[i+1].Group != r.Group {
			continue
		}
		if lost := c.lost(list[i+1]); r.ToMS == 0 || r.ToMS > list[i+1].FromMS || lost < list[i+1].FromMS && c.endedAt(r, lost) {
			r.ToMS = max(r.FromMS, lost)
		}
	}
	return list
}

// endedAt tells whether a reign has rather ended when its successor heard of it last. Whoever looks
// has asked the leader a moment before that, and one that is cut off steps down a while after it.
func (c *Observer) endedAt(r *Reign, heard int64) bool {
	if heard >= r.ToMS {
		return heard-r.ToMS <= lateness
	}
	return slices.ContainsFunc(c.broken, func(b Broken) bool {
		return b.Node == r.Node && b.FromMS <= r.ToMS && b.FromMS > heard-late && b.FromMS < heard+late
	})
}

// lost is when the leader before a reign was lost.
func (c *Observer) lost(next Reign) int64 {
	if heard := c.heard[reignID{next.Group, next.Term}]; heard > 0 && heard < next.FromMS {
		return heard
	}
	return next.FromMS
}

// groups lists the groups that have slots or keys, as the newest leader knows them.
func (c *Observer) groups() []Group {
	out := []Group{}
	for i := range c.status.Groups {
		is := &c.status.Groups[i]
		if is.ID == shard.Controller {
			continue
		}
		g := Group{ID: is.ID, Keys: is.Keys, Slots: shard.SlotCount(is.Slots), Replicas: []Replica{}}
		var committed uint64
		for _, r := range c.replicas(is) {
			n := c.nodes[r.Node]
			if n == nil {
				n = &node{id: r.Node} // it was removed, and its replica not yet
			}
			replica := Replica{Node: r.Node, Role: r.Role, Last: r.Last, Commit: r.Commit, First: r.First, Terms: []wire.TermStart{}}
			if past := n.group(is.ID); past != nil {
				replica.Last, replica.Commit, replica.First, replica.Terms = past.Last, past.Commit, past.First, past.Terms
				replica.Role = past.Role
				if past.Serving && n.is(Up, CutOff) && past.Term >= g.Term {
					g.Leader, g.Term, g.Keys = r.Node, past.Term, past.Keys
				}
			}
			if !n.is(Up, Starts, CutOff) {
				replica.Role = wire.RoleUnknown
			}
			committed = max(committed, replica.Commit)
			g.Replicas = append(g.Replicas, replica)
		}
		if g.Leader == "" {
			g.Leader, g.Term = c.announced(g.ID)
		}
		if c.justLostMost(&g) { // it will notice that in a moment, and answers nobody until then
			g.Leader = ""
		}
		for i := range g.Replicas {
			g.Replicas[i].Behind = committed - min(committed, g.Replicas[i].Last)
		}
		out = append(out, g)
	}
	return out
}

// justLostMost tells whether most nodes of a group have died, the last one so shortly before its leader's
// word that it could not know. A leader that serves later on has a majority without them.
func (c *Observer) justLostMost(g *Group) bool {
	dead, last := 0, int64(0)
	for _, r := range g.Replicas {
		if n := c.nodes[r.Node]; n != nil && n.is(Dead) && n.ended != "" {
			dead, last = dead+1, max(last, n.since)
		}
	}
	leader := c.nodes[g.Leader]
	return leader != nil && dead*2 > len(g.Replicas) && leader.answer < last+late
}

// announced returns the newest leader of a group if an event has told of it, and the node itself has not yet.
func (c *Observer) announced(group uint32) (leader string, term uint64) {
	var newest Reign
	for at, r := range c.reigns {
		if at.group == group && at.term >= newest.Term {
			newest = r
		}
	}
	n := c.nodes[newest.Node]
	told := func(r wire.PastReign) bool { return r.Group == group && r.Term == newest.Term }
	if newest.ToMS > 0 || n == nil || !n.is(Up) || slices.ContainsFunc(n.past.Reigns, told) {
		return "", 0
	}
	return newest.Node, newest.Term
}

// replicas lists a group's, and those that the shard map has besides.
func (c *Observer) replicas(g *wire.GroupStatus) []wire.ReplicaStatus {
	out := slices.Clone(g.Replicas)
	if shall := c.shall.Group(g.ID); shall != nil {
		for _, r := range shall.Replicas {
			if !slices.ContainsFunc(out, func(is wire.ReplicaStatus) bool { return is.Node == r.Node }) {
				out = append(out, wire.ReplicaStatus{Node: r.Node, Replica: r.ID, Role: wire.RoleUnknown})
			}
		}
	}
	slices.SortFunc(out, func(a, b wire.ReplicaStatus) int { return cmp.Compare(a.Node, b.Node) })
	return out
}
