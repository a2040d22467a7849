package reports

import (
	"slices"
	"time"

	"raftkv/shard"
	"raftkv/shard/heat"
)

// idleOps is the cluster-wide rate, in operations a second, below which the cluster is idle.
const idleOps = 1

// recountTime is the time after a restart in which the node's lost counts would still matter.
const recountTime = 3 * heat.HalfLife

// Load is the sum of the nodes' reports, in operations a second.
type Load struct {
	// All has the slots with load. Movable is the part of it that leaders serve, and that would follow a slot.
	All, Movable []heat.SlotHeat
	// Together is, by slot, the part of Movable that standalone clients send in batches that write to several slots. It is nil
	// if there is none.
	Together []float64
	// LocalReads is the other part of All, by the node that serves it.
	LocalReads map[string]float64
	// Fixed is the part of LocalReads that the planner must know, by group: see addLocal.
	Fixed map[uint32]float64
	Keys  []uint64 // by slot
	// Incomplete is the reason why some load may be missing, or empty.
	Incomplete string
	// Unreported is the load that a node may lack only because its report is older than that of another.
	Unreported float64
}

// Load returns the load of the cluster. It is zero until the leaders of all groups have reported.
func (b *Board) Load(m *shard.Map) Load {
	b.mu.Lock()
	defer b.mu.Unlock()
	used := 0 // an estimate of the slots with load
	for _, last := range b.last {
		if c := last.clients; c != nil {
			used = min(used+len(c.Writes.Shares)+len(c.LeaderReads.Shares)+len(c.LocalReads.Shares), shard.Slots)
		}
	}
	out := Load{
		All: make([]heat.SlotHeat, 0, used), Movable: make([]heat.SlotHeat, 0, used),
		Keys: make([]uint64, shard.Slots), LocalReads: make(map[string]float64), Fixed: make(map[uint32]float64),
	}
	sums := b.sumClients(m, &out)
	out.Unreported = b.unreported()
	for _, g := range m.DataGroups() {
		told, known := b.loads[g.ID]
		if !known {
			return Load{}
		}
		for _, l := range told.slots {
			if m.Owner[l.Slot] != g.ID {
				continue // it has moved since
			}
			out.Keys[l.Slot] = l.Keys
		}
	}
	for slot, sum := range sums {
		h := heat.SlotHeat{Slot: uint16(slot), Reads: sum.leaderReads, Writes: sum.writes}
		if h.Ops() > 0 {
			out.Movable = append(out.Movable, h)
		}
		h.Reads += sum.localReads
		if h.Ops() > 0 {
			out.All = append(out.All, h)
		}
	}
	return out
}

// unreported returns the greatest rise of load that one node has reported before another could. It must be called with mu held.
func (b *Board) unreported() (ops float64) {
	const simultaneous = ReportInterval / 20
	oldest := time.Now()
	for _, last := range b.last {
		if time.Since(last.at) < AliveFor && last.at.Before(oldest) {
			oldest = last.at
		}
	}
	for _, last := range b.last {
		if ahead := last.at.Sub(oldest); ahead > simultaneous {
			ops = max(ops, last.rise*max(1, ahead.Seconds()/ReportInterval.Seconds()))
		}
	}
	return ops
}

// riseTo returns lastReport.rise for the next report, which may come early.
func (l lastReport) riseTo(next *ClientLoad) float64 {
	return next.movable() - l.clients.movable() + l.rise*max(0, 1-time.Since(l.at).Seconds()/ReportInterval.Seconds())
}

// pastLoad is the last report of a process. It stands in for the counts that the next process lacks.
type pastLoad struct {
	*ClientLoad
	at time.Time
}

// earlierLoads returns lastReport.earlier for a new report. It must be called with mu held.
func (b *Board) earlierLoads(r Report) []pastLoad {
	last := b.last[r.Node]
	if last.clients == nil || last.at.Before(b.since) { // another controller may have got later reports
		return nil
	}
	if last.started != r.Started {
		last.earlier = append(last.earlier, pastLoad{last.clients, last.at})
	}
	return slices.DeleteFunc(last.earlier, func(p pastLoad) bool { return time.Since(p.at) > 2*recountTime })
}

// lacksCounts reports whether a recent restart has lost counts of which the board has no report.
func (l lastReport) lacksCounts() bool {
	first := pastLoad{l.clients, l.at}
	if len(l.earlier) > 0 {
		first = l.earlier[0]
	}
	return first.Restarted && first.Span+time.Since(first.at) < recountTime
}

// sumClients returns the rates of each slot. It sets out.Together, and the fields of out that concern nodes.
func (b *Board) sumClients(m *shard.Map, out *Load) (sums []clientRates) {
	longest := ReportInterval
	for _, last := range b.last {
		if last.clients != nil {
			longest = max(longest, last.clients.Span)
		}
		for _, p := range last.earlier {
			longest = max(longest, p.Span+time.Since(p.at))
		}
	}
	sums = make([]clientRates, shard.Slots)
	for _, node := range m.Nodes {
		last := b.last[node.ID]
		age := time.Since(last.at)
		switch {
		case age > recountTime:
			continue
		case last.clients == nil: // its last report says only that it leaves
			out.Incomplete = node.ID + " has just stopped"
			continue
		case last.lacksCounts():
			out.Incomplete = node.ID + " has just restarted"
		}
		// Rates add up only over the same time. The clients of a new node were counted elsewhere before, and those of a silent one are now.
		leaderReads, localReads := make(map[uint32]float64), make(map[uint32]float64)
		add := func(c *ClientLoad, overdue time.Duration) {
			scale := heat.Weight(c.Span) / heat.Weight(longest) * (1 - heat.Weight(max(overdue, 0)))
			c.Writes.each(func(slot uint16, ops float64) { sums[slot].writes += scale * ops })
			c.LeaderReads.each(func(slot uint16, ops float64) {
				sums[slot].leaderReads += scale * ops
				leaderReads[m.Owner[slot]] += scale * ops
			})
			c.Together.each(func(slot uint16, ops float64) {
				if out.Together == nil {
					out.Together = make([]float64, shard.Slots)
				}
				out.Together[slot] += scale * ops
			})
			c.LocalReads.each(func(slot uint16, ops float64) {
				sums[slot].localReads += scale * ops
				localReads[m.Owner[slot]] += scale * ops
			})
		}
		add(last.clients, age-2*ReportInterval)
		for _, p := range last.earlier {
			add(p.ClientLoad, time.Since(p.at)-ReportInterval)
		}
		out.addLocal(m, node.ID, leaderReads, localReads)
	}
	return sums
}

// addLocal adds the local reads of a node, given its reads by group.
//
// A standalone port forwards the reads of the groups that its node lacks. Under even load the node's own groups would look idle
// beside those, and attract all slots. So their local reads count as fixed load, up to the reads of the busiest forwarded group.
func (l *Load) addLocal(m *shard.Map, node string, leaderReads, localReads map[uint32]float64) {
	forwarded := 0.0
	for _, g := range m.DataGroups() {
		if g.On(node) == nil {
			forwarded = max(forwarded, leaderReads[g.ID])
		}
	}
	for _, g := range m.DataGroups() {
		l.LocalReads[node] += localReads[g.ID]
		l.Fixed[g.ID] += min(localReads[g.ID], forwarded)
	}
}

// Memory returns the last Report.KeyBytes of each group, and the last budgets of each node that has them.
func (b *Board) Memory() (keyBytes map[uint32]int64, moveBudgets, growthBudgets map[string]int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	keyBytes, moveBudgets, growthBudgets = make(map[uint32]int64), make(map[string]int64), make(map[string]int64)
	for group, told := range b.loads {
		keyBytes[group] = told.keyBytes
	}
	for node, last := range b.last {
		if last.moveBudget != nil {
			moveBudgets[node] = *last.moveBudget
		}
		if last.growthBudget != nil {
			growthBudgets[node] = *last.growthBudget
		}
	}
	return keyBytes, moveBudgets, growthBudgets
}

// Idle reports whether all groups have reported, and serve almost no traffic.
func (b *Board) Idle(m *shard.Map) bool {
	ops, known := b.Ops(m)
	return known && ops < idleOps
}

// Ops returns the cluster's operations a second. known is false until the leaders of all groups have reported.
func (b *Board) Ops(m *shard.Map) (ops float64, known bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, g := range m.DataGroups() {
		told, known := b.loads[g.ID]
		if !known {
			return 0, false
		}
		for _, l := range told.slots {
			ops += l.Reads + l.Writes
		}
	}
	return ops, true
}
