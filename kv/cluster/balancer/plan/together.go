package plan

import (
	"slices"

	"raftkv/shard"
)

// This file handles writes that standalone clients send together to several slots. They take one log entry while the slots are in
// one group, and two-phase commit once they are split, which is several times slower. Invariants:
//
//   - This load counts for moves of leadership. Slots are balanced without it, so it causes no move of any slot.
//   - A slot whose load is mostly of this kind is held: it does not move for load, and by number only if the other slots are too few.
//   - No move of other load makes its target busier than its source, with this load included.
//
// Slots that are already in different groups are not gathered.

// TogetherAdvice says why such writes are not spread, and what helps.
const TogetherAdvice = "Splitting their slots would need two-phase commit, which is slower: use a cluster client, " +
	"or give keys that belong together a common {tag}."

// excludeTogether takes the writes that are sent together, and all load of held slots, out of the loads by which slots are balanced.
// It must follow the moves of leadership.
func (p *planner) excludeTogether() {
	for i := range p.groups {
		g := &p.groups[i]
		for _, slot := range g.slots {
			if int(slot) >= len(p.in.Together) {
				break
			}
			ops := p.in.Together[slot]
			if 2*ops > p.load[slot] {
				p.stays[slot], ops = true, p.load[slot]
			}
			p.load[slot] -= ops
			g.together += ops
		}
	}
	var most *node
	together, rest, busy := 0.0, 0.0, false
	for i := range p.nodes {
		n := &p.nodes[i]
		for _, g := range n.leads {
			n.together += p.groups[g].together
		}
		n.load = max(n.load-n.together, 0)
		together, rest, busy = together+n.together, rest+n.load, busy || n.load/n.weight >= p.opt.MinLoad
		if most == nil || n.together > most.together {
			most = n
		}
	}
	if together == 0 || !p.busy {
		return
	}
	if len(p.groups) > 1 && (!busy || most.together/most.weight >= p.opt.MinLoad) {
		p.note("slots: %s of the load of %s is left out below, and moves no slots: standalone clients write to several slots together. %s",
			percent(most.together, most.load+most.together), most.ID, TogetherAdvice)
	}
	// The lesser part of the load must not decide how many slots a new group gets.
	p.busy = busy && (together < rest || !slices.ContainsFunc(p.groups, p.needsSlots))
}

// needsSlots reports whether a group is new, and can be filled by number.
func (p *planner) needsSlots(g group) bool {
	if !g.Founded || g.shaky || g.leader < 0 || p.nodes[g.leader].sick {
		return false
	}
	own := 0
	for _, slot := range g.slots {
		if !p.pinned[slot] {
			own++
		}
	}
	return float64(own) < fewSlots*shard.Slots/float64(len(p.groups))
}

// unheld returns the slots that are not held.
func (b *balance) unheld(slots []uint16) []uint16 {
	return slices.DeleteFunc(slices.Clone(slots), func(slot uint16) bool { return b.stays[slot] })
}

// surplus returns how much more of the excluded load the target has than the source, for each unit of weight.
func surplus(source, target *bin) float64 {
	return max(target.together/target.weight-source.together/source.weight, 0)
}

// headroom returns the load that can move before the target is as busy as the source, with the excluded load counted.
func headroom(source, target *bin) float64 {
	gap := source.load/source.weight - target.load/target.weight - surplus(source, target)
	return gap / (1/source.weight + 1/target.weight)
}
