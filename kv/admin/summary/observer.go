package summary

import (
	"cmp"
	"maps"
	"slices"

	"raftkv/kv/wire"
	"raftkv/shard"
)

// retention is how long an Observer keeps history.
const retention = 10 * 60 * 1000 // ms

// Observer accumulates the nodes' reports and produces scenes. It does no I/O, reads no clock, and is not safe for
// concurrent use. All times are Unix ms on the observer's clock.
type Observer struct {
	nodes             map[string]*node
	status            wire.Status
	statusRequestedAt int64                     // when status was requested
	statusFailed      bool                      // the last request for it has failed
	sawIndirect       bool                      // a node that was up could not be asked from here
	commits           map[uint32][]commitSample // by group, oldest first
	watching          bool                      // a status was recorded since polling began, so the next one shows changes
	terms             map[termID]*term
	handovers         map[uint32]handover // by group
	faultHistory      []FaultRecord
	shardMap          shard.Map // the intended placement of replicas
	moves             []Move
	recentMoves       []RecentMove
	steps             steps
	events            []Event // the newest
	eventCount        uint64  // including dropped ones

	faults            []wire.FaultStatus // that are active
	faultsRequestedAt int64              // when faults was requested

	traffic Traffic
	load    Load
	hot     wire.HotStatus // the last one
}

// NewObserver returns an empty Observer.
func NewObserver() *Observer {
	return &Observer{
		nodes: make(map[string]*node), terms: make(map[termID]*term), steps: newSteps(),
		commits: make(map[uint32][]commitSample), handovers: make(map[uint32]handover),
	}
}

// RecordStatus records a cluster-wide status that was requested at the given time.
func (c *Observer) RecordStatus(asked int64, status wire.Status) {
	c.status, c.statusRequestedAt, c.statusFailed = status, asked, false
	listed := make(map[string]bool)
	for i := range status.Nodes {
		is := &status.Nodes[i]
		listed[is.ID] = true
		if c.nodes[is.ID] == nil {
			c.nodes[is.ID] = &node{id: is.ID}
			if c.watching {
				c.nodes[is.ID].joinedAt = asked
			}
		}
		c.nodes[is.ID].status = *is
	}
	c.watching = true
	maps.DeleteFunc(c.nodes, func(id string, _ *node) bool { return !listed[id] }) // removed
}

// RecordAnswer records a node's report on itself, with the times of the request and of the answer.
func (c *Observer) RecordAnswer(id string, asked, now int64, past wire.Past) {
	n := c.nodes[id]
	if n == nil {
		return // it was removed
	}
	n.recordAnswer(asked, now, past)
	c.recordTerms(n)
	c.steps.add(id, n, past.Steps)
}

// maxReportDelay is how much later one node may report an event than another.
const maxReportDelay = 1000 // ms

// RecordMap records the intended placement of replicas. A partitioned node does not know the other replicas of its
// groups.
func (c *Observer) RecordMap(m shard.Map) {
	for _, is := range m.Nodes {
		n, was := c.nodes[is.ID], c.shardMap.Node(is.ID)
		switch {
		case n == nil:
		case is.State != shard.Draining:
			n.drainedAt = 0
		case c.watching && was != nil && was.State != shard.Draining:
			n.drainedAt = c.statusRequestedAt
		}
	}
	c.shardMap = m
}

// RecordRequest records that a node is being polled.
func (c *Observer) RecordRequest(id string, now int64) {
	if n := c.nodes[id]; n != nil && n.pendingSince == 0 {
		n.pendingSince = now
	}
}

// RecordNoAnswer records that a node has not answered. gone means that nothing listens at its address; ended is how its
// process exited, if known.
func (c *Observer) RecordNoAnswer(id string, gone bool, ended wire.ExitKind) {
	if n := c.nodes[id]; n != nil {
		n.gone, n.exitReason = gone, ended
	}
}

// RecordLoading notes that a node runs and opens its replicas, which may take minutes.
func (c *Observer) RecordLoading(id string) {
	if n := c.nodes[id]; n != nil {
		n.lastStep = n.reportedUntil()
		n.past, n.pendingSince, n.gone, n.exitReason, n.failure, n.loading = wire.Past{}, 0, false, "", "", true
	}
}

// Complete reports whether every node has answered or timed out. An earlier scene would show unknown nodes as healthy.
func (c *Observer) Complete(now int64) bool {
	for _, n := range c.nodes {
		failed := n.indirect || c.isDead(n) || n.pendingSince > 0 && now-n.pendingSince > answerTimeout
		if n.answeredAt == 0 && !n.loading && !failed {
			return false
		}
	}
	return len(c.nodes) > 0
}

// Suspend records that polling has stopped, so the nodes' states are unknown when it resumes.
func (c *Observer) Suspend() {
	c.watching = false
	for _, n := range c.nodes {
		n.lastStep = n.reportedUntil()
		n.past, n.answeredAt, n.pendingSince, n.gone, n.loading, n.failure = wire.Past{}, 0, 0, false, false, ""
	}
}

// RecordMigrations records the migrations in progress.
func (c *Observer) RecordMigrations(list []wire.Migration) {
	c.moves = nil
	for _, m := range list {
		move := Move{Slots: shard.SlotCount(m.Slots), From: m.From, To: m.To, Reason: m.Reason}
		if m.Progress != nil {
			move.Percent = m.Progress.Percent()
		}
		c.moves = append(c.moves, move)
	}
}

// RecordEvent records an event of the cluster.
func (c *Observer) RecordEvent(e wire.Event) {
	const most = 1000
	if len(c.events) == most {
		c.events = slices.Delete(c.events, 0, most/10)
	}
	c.events = append(c.events, NewEvent(e))
	c.eventCount++
	if e.Kind == wire.EventStartMigration && e.Migration != nil {
		text := e.Migration.Describe("moved", "moved")
		c.recentMoves = append(c.recentMoves, RecentMove{AtMS: e.Time.UnixMilli(), Text: text, Reason: e.Reason})
	}
	c.recordHandover(&e)
	if e.Kind != wire.EventLeader || e.Group == shard.Controller || e.Node == "" {
		return
	}
	// The leader's own report of its reign is more exact, but the leader may be dead by now.
	c.termOf(termID{e.Group, e.Term}, e.Node, e.Time.UnixMilli()).announced = true
}

// RecordTraffic records the state of the test load. A violation is shown only once the faults of that moment are known,
// because they explain it.
func (c *Observer) RecordTraffic(now int64, t Traffic) {
	if w := t.LastViolation; w != nil && w.AtMS > c.faultsRequestedAt && now-w.AtMS < maxCheckDelay {
		t.LastViolation, t.Violations, t.CorrectSince = c.traffic.LastViolation, c.traffic.Violations, c.traffic.CorrectSince
	}
	c.traffic = t
}

// Scene returns the current state, without steps and events: see Updates.
func (c *Observer) Scene(now int64) Scene {
	c.prune(now)
	c.steps.advance(now)
	out := Scene{AtMS: now, Traffic: c.traffic, Steps: []Step{}, Events: []Event{}, Buttons: []Button{}}
	c.updateFaults(now)
	c.updateNodeStates(now)
	for _, t := range c.terms {
		c.recordAbsence(t, now)
	}
	all := c.groups(now)
	c.addLeaderships(&out, all)
	out.Groups = slices.DeleteFunc(slices.Clone(all), func(g Group) bool { return g.ID == shard.Controller })
	out.Nodes = c.listNodes(now, out.Groups)
	out.Status = c.status
	out.Status.Groups = slices.Clone(c.status.Groups)
	for i := range all {
		out.Status.Groups[i].Leader, out.Status.Groups[i].Keys = all[i].Leader, all[i].Keys
		c.measureLag(&out, &all[i])
	}
	c.attributeLocalReads(&out)
	out.Links = c.links()
	out.FaultTolerance = c.faultTolerance(&out)
	out.Faults = append([]FaultRecord{}, c.faultHistory...)
	for i := range out.Faults {
		if b := &out.Faults[i]; b.ToMS == 0 {
			b.Errors = c.steps.errorsSince(max(b.FromMS, now-resolvedIssueRetention), now)
		}
	}
	c.listPlantedBugs(&out)
	out.Moves = append([]Move{}, c.moves...)
	out.RecentMoves = append([]RecentMove{}, c.recentMoves...)
	out.Rates = c.steps.rates(now)
	out.Traffic.LastViolation = explainedViolation(&out)
	measureLatency(&out, c.Load().Owners)
	out.Headline = Summarize(&out)
	return out
}

// faultTolerance is shard.Map.FaultTolerance without the nodes that lag with a vote, or -1 as long as the map is not known.
func (c *Observer) faultTolerance(s *Scene) int {
	if len(c.shardMap.Groups) == 0 {
		return -1
	}
	return c.shardMap.FaultTolerance(func(n *shard.Node) bool {
		is := c.nodes[n.ID]
		return is != nil && is.is(Up, Starting) && !is.loading && !slices.ContainsFunc(c.shardMap.Groups, func(g shard.Group) bool {
			r := g.On(n.ID)
			return r != nil && r.Voter && slices.Contains(s.Node(n.ID).Lagging, g.ID)
		})
	})
}

// Cursor is a reader's position in an Observer's updates.
type Cursor struct{ steps, events uint64 }

// Updates returns the steps that have changed and the events that have arrived after since, and the new cursor. The
// zero Cursor returns everything retained.
func (c *Observer) Updates(since Cursor) ([]Step, []Event, Cursor) {
	events := c.events[len(c.events)-int(min(c.eventCount-since.events, uint64(len(c.events)))):]
	return c.steps.since(since.steps), slices.Clone(events), Cursor{c.steps.version, c.eventCount}
}

// prune drops what is too old to be shown.
func (c *Observer) prune(now int64) {
	old := now - retention
	maps.DeleteFunc(c.terms, func(id termID, t *term) bool { return t.from < old && c.status.Group(id.group) == nil })
	c.faultHistory = slices.DeleteFunc(c.faultHistory, func(b FaultRecord) bool { return b.ToMS > 0 && b.ToMS < old })
	c.recentMoves = slices.DeleteFunc(c.recentMoves, func(m RecentMove) bool { return m.AtMS < now-resolvedIssueRetention })
	c.load.Columns = slices.DeleteFunc(c.load.Columns, func(h HeatColumn) bool { return h.AtMS < old })
	c.steps.prune(old)
}

// groups lists the groups of the status in its order, as the newest leader knows them.
func (c *Observer) groups(now int64) []Group {
	out := []Group{}
	for i := range c.status.Groups {
		is := &c.status.Groups[i]
		g := Group{ID: is.ID, Keys: is.Keys, Slots: shard.SlotCount(is.Slots), Ops: c.steps.groupRate(is.ID, now), Replicas: []Replica{}}
		var committed uint64
		for _, r := range c.replicas(is) {
			n := c.nodes[r.Node]
			if n == nil {
				n = &node{id: r.Node} // it was removed, and its replica not yet
			}
			replica := Replica{Node: r.Node, Role: r.Role, Last: r.Last, Commit: r.Commit, First: r.First, Terms: []wire.TermStart{}}
			replica.Last = cmp.Or(replica.Last, r.Match) // of a node that does not answer, only the leader knows it
			if past := n.group(is.ID); past != nil {
				replica.Last, replica.Commit, replica.First, replica.Terms = past.Last, past.Commit, past.First, past.Terms
				replica.Role, replica.Snapshot, replica.SnapshotBytes = past.Role, past.Snapshot.Index, past.Snapshot.Bytes
				if past.Snapshot.AtMS > 0 {
					replica.SnapshotMS = n.toLocalTime(past.Snapshot.AtMS)
				}
				replica.Last = max(replica.Last, replica.Snapshot) // the log is empty after a snapshot was received
				if past.ReceivedMS > 0 {
					replica.ReceivedMS = n.toLocalTime(past.ReceivedMS)
				}
				if past.Serving && n.is(Up, CutOff) && past.Term >= g.Term {
					g.Leader, g.Term, g.Keys = r.Node, past.Term, past.Keys
				}
			}
			if !n.is(Up, Starting, CutOff) {
				replica.Role = wire.RoleUnknown
			}
			committed = max(committed, replica.Commit)
			g.Replicas = append(g.Replicas, replica)
		}
		if n := c.nodes[is.Leader]; g.Leader == "" && n != nil && n.indirect && n.is(Up) {
			g.Leader, g.Term = is.Leader, is.Term
		}
		if g.Leader == "" {
			g.Leader, g.Term = c.announcedLeader(g.ID)
		}
		if c.justLostQuorum(&g) { // it will notice that in a moment, and answers nobody until then
			g.Leader = ""
		}
		for i := range g.Replicas {
			if r := &g.Replicas[i]; r.Last > 0 || r.Role != wire.RoleUnknown { // else its log is unknown, not empty
				r.Behind = committed - min(committed, r.Last)
			}
		}
		out = append(out, g)
	}
	return out
}

// justLostQuorum reports whether a majority of a group's nodes have died, the last one too shortly before the leader's
// report for the leader to have noticed. A leader that still serves later has a quorum without them.
func (c *Observer) justLostQuorum(g *Group) bool {
	dead, last := 0, int64(0)
	for _, r := range g.Replicas {
		if n := c.nodes[r.Node]; n != nil && n.is(Dead) && n.exitReason != "" {
			dead, last = dead+1, max(last, n.since)
		}
	}
	leader := c.nodes[g.Leader]
	return leader != nil && dead*2 > len(g.Replicas) && leader.answeredAt < last+maxReportDelay
}

// replicas lists a group's, and those that the shard map has besides.
func (c *Observer) replicas(g *wire.GroupStatus) []wire.ReplicaStatus {
	out := slices.Clone(g.Replicas)
	if shall := c.shardMap.Group(g.ID); shall != nil {
		for _, r := range shall.Replicas {
			if !slices.ContainsFunc(out, func(is wire.ReplicaStatus) bool { return is.Node == r.Node }) {
				out = append(out, wire.ReplicaStatus{Node: r.Node, Replica: r.ID, Role: wire.RoleUnknown})
			}
		}
	}
	slices.SortFunc(out, func(a, b wire.ReplicaStatus) int { return cmp.Compare(a.Node, b.Node) })
	return out
}
