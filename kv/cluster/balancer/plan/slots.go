package plan

import (
	"cmp"
	"fmt"
	"slices"

	"raftkv/shard"
	"raftkv/shard/heat"
)

// Moves begin at Options.Imbalance, and stop only when no node is 7.5 % above its share, or 30 % below. A node for which no group is left
// to lead has no share of the load, and so does not count as underloaded. If no node has MinLoad, the planner balances the number of slots
// instead: it fills new groups, and evens out very large differences.
//
// A group moves no slots while one of its nodes is silent and not yet due for replacement. No move begins while a transaction across
// groups has run for over 100 ms, because the move would force that transaction to run again.

// bin is what slots are evened out over: a node with the groups that it leads
// if heat is known, else a group.
type bin struct {
	name     string
	groups   []int
	weight   float64
	load     float64 // operations a second, or slots
	together float64 // further load that does not count: see together.go
	base     float64 // the load without the excess of hot slots: see worth.go
	giant    float64 // load of the greatest slot in it that no move can better
	stuck    bool    // nothing of it can be moved now
}

// balance is one look at slots over bins.
type balance struct {
	*planner
	bins   []bin
	fair   float64 // load of a bin of weight 1 if all is even
	mean   float64 // likewise, but with the slots that cannot be split: the share that texts name, see noteBase
	unit   func(slot uint16) float64
	byHeat bool
	// high and low are the bounds, as shares of fair, beyond which slots are moved.
	// While slots are moving by heat, or rest after that, they are closer: what has
	// been begun is brought well inside the bounds at which it would begin again.
	high, low float64
	minGain   float64 // load that a move must take off a bin
	hotAbove  float64 // see worth.go
}

// A group takes part in so many migrations at a time. More would not copy
// faster, and clients feel each.
const perGroup = 2

// fewSlots is the part of an even share of the slots below which a group is filled by number.
const fewSlots = 0.1

// slots moves slots from the busiest to the coolest. Each move lowers the
// greater load of two bins and raises the lesser one, never above the former, so
// a sequence of moves under the same load comes to an end.
func (p *planner) slots() {
	if p.in.Heat == nil {
		p.note("slots: heat is not known yet")
		return
	}
	p.excludeTogether()
	b := p.balance()
	if p.in.HeatIncomplete != "" && !slices.ContainsFunc(b.bins, b.isNew) {
		return // the numbers of slots may be uneven because of load
	}
	if b.byHeat && len(b.groups) < len(b.nodes) {
		b.note("slots: there are %d groups on %d nodes, so some node leads none: more groups would spread more", len(b.groups), len(b.nodes))
	}
	if b.byHeat && len(b.bins) < len(b.nodes) && b.mean > 0 {
		b.noteBase()
	}
	if len(b.bins) < 2 || b.fair <= 0 {
		p.note("slots: there is nothing to spread")
		return
	}
	under := len(p.in.Map.Migrations)
	moves := 0
	for under+moves < p.opt.Migrations && !p.full() {
		from, excess := b.source()
		if from < 0 {
			break
		}
		if !b.relieve(from, excess) {
			b.bins[from].stuck = true
			continue
		}
		moves++
		b.settle()
	}
	if moves > 0 {
		return
	}
	if under > 0 {
		p.note("slots: %d migrations are under way, of at most %d", under, p.opt.Migrations)
	}
	b.explain()
}

func (p *planner) balance() *balance {
	b := &balance{planner: p, byHeat: p.busy}
	if b.byHeat {
		b.high, b.low = p.opt.Imbalance, 0.5
		b.unit = func(s uint16) float64 { return p.load[s] }
		b.byNode()
		settling := len(p.in.Map.Migrations) > 0
		for _, moved := range p.in.Recent.Slots {
			settling = settling || p.in.Now.Sub(moved) < p.opt.SlotRest
		}
		if settling {
			b.settle()
		}
		return b
	}
	// Cold slots do no harm where they are, and where heat has brought them they
	// stay when it is gone: only new groups are filled, and the grossest evened out.
	b.high, b.low = 2, fewSlots
	b.unit = func(uint16) float64 { return 1 }
	b.byGroup()
	return b
}

// isNew reports whether the group of a bin of byGroup has no slots, apart from those that it was just given.
func (b *balance) isNew(x bin) bool { return len(b.movable(x.groups[0])) == 0 }

// settle brings the bounds closer.
func (b *balance) settle() {
	b.high, b.low = b.closer(), 1-2*(b.opt.Imbalance-1)
}

// closer returns how far above its share a node may be brought, so that it takes
// more than noise to reach Imbalance.
func (p *planner) closer() float64 { return 1 + (p.opt.Imbalance-1)/2 }

// byNode makes a bin for each node that leads a group, because slots can only move to a group. A node that can expect another
// node's spare leadership has a bin, too: otherwise slots would move in the meantime, and back afterwards.
func (b *balance) byNode() {
	spare := 0
	for i := range b.nodes {
		spare += max(len(b.nodes[i].leads)-1, 0)
	}
	total, weight := 0.0, 0.0
	for i := range b.nodes {
		n := &b.nodes[i]
		if !n.ready() || n.sick || len(n.leads) == 0 && spare == 0 {
			continue
		}
		if len(n.leads) == 0 {
			spare--
		}
		b.bins = append(b.bins, bin{name: n.ID, groups: n.leads, weight: n.weight, load: n.load, together: n.together})
		total += n.load
		weight += n.weight
	}
	if weight == 0 {
		return
	}
	b.mean = total / weight
	b.giants(total, weight)
	b.minGain = minGainShare * b.fair
	b.measureBase()
}

func (b *balance) byGroup() {
	total := 0.0
	for i := range b.groups {
		g := &b.groups[i]
		if !g.Founded || g.leader < 0 || b.nodes[g.leader].sick {
			continue
		}
		b.bins = append(b.bins, bin{name: fmt.Sprintf("group %d", g.ID), groups: []int{i}, weight: 1, load: float64(len(g.slots))})
		total += float64(len(g.slots))
	}
	if len(b.bins) == 0 {
		return
	}
	b.fair = total / float64(len(b.bins))
	b.minGain = 1
	for i := range b.bins {
		// A group is new as long as it has only what it was just given.
		if float64(len(b.movable(b.bins[i].groups[0]))) < b.low*b.fair {
			b.settle()
			return
		}
	}
}

// giants finds fair: an even share of what can be spread. A slot hotter than
// that is left out, with the node that serves it, for a slot cannot be split.
func (b *balance) giants(total, weight float64) {
	type giant struct {
		slot uint16
		load float64
		bin  int
	}
	var all []giant
	for i := range b.bins {
		for _, g := range b.bins[i].groups {
			for _, s := range b.groups[g].slots {
				if b.load[s] > total/weight {
					all = append(all, giant{s, b.load[s], i})
				}
			}
		}
	}
	slices.SortFunc(all, func(x, y giant) int { return cmp.Or(cmp.Compare(y.load, x.load), cmp.Compare(x.slot, y.slot)) })
	whole := total
	for _, x := range all {
		host := &b.bins[x.bin]
		if weight <= host.weight || x.load <= b.opt.Imbalance*host.weight*total/weight {
			break
		}
		b.noteHotSlot(x.slot, whole)
		host.giant = max(host.giant, x.load)
		if x.load >= total*(1-1e-9) {
			break // nothing is left but it: with a share of nothing no giant would part from another
		}
		total -= x.load
		weight -= host.weight
	}
	b.fair = total / weight
}

// noteBase relates a node's share to the mean of `raftkv hot`, which also counts the nodes without a bin.
func (b *balance) noteBase() {
	total, most := 0.0, 0.0
	for i := range b.nodes {
		total, most = total+b.nodes[i].load, max(most, b.nodes[i].load)
	}
	mean := total / float64(len(b.nodes))
	b.note("slots: shares count only the %d of %d nodes that can take slots; the busiest serves %.2f x the mean of all nodes",
		len(b.bins), len(b.nodes), most/mean)
	if len(b.bins) > 1 {
		return
	}
	for _, g := range b.bins[0].groups { // giants finds no slot above the share of an only bin
		for _, slot := range b.groups[g].slots {
			if b.load[slot] > b.opt.Imbalance*mean {
				b.noteHotSlot(slot, total)
			}
		}
	}
}

func (b *balance) noteHotSlot(slot uint16, total float64) {
	for i := range b.nodes {
		total += b.nodes[i].together
	}
	b.note("slot %d alone is %s of all load (%.0f of %.0f ops/s), more than a node's share, and a slot cannot be split: %s",
		slot, percent(b.load[slot], total), b.load[slot], total, b.remedy(slot))
}

// remedy says what helps against a slot that is too hot. Replicas can serve only reads.
func (b *balance) remedy(slot uint16) string {
	if slices.ContainsFunc(b.in.Heat, func(h heat.SlotHeat) bool { return h.Slot == slot && h.Writes >= h.Reads }) {
		return "its load is mostly writes, so spread them over several keys or hash tags"
	}
	return "let clients read from replicas"
}

// share returns the load that a bin should have.
func (b *balance) share(x *bin) float64 { return max(b.fair*x.weight, x.giant) }

// source returns the bin that is to give slots, and how much load, or -1: the
// one farthest above its share if that is too far; else, if one is far below its
// share, the one that can give most.
func (b *balance) source() (from int, excess float64) {
	from = -1
	most, cold := 0.0, false
	for i := range b.bins {
		x := &b.bins[i]
		cold = cold || x.load < b.low*b.fair*x.weight && b.fair*x.weight-x.load > b.minGain
		if over := (x.load - b.share(x)) / x.weight; !x.stuck && (from < 0 || over > most) {
			from, most = i, over
		}
	}
	if from < 0 {
		return -1, 0
	}
	x := &b.bins[from]
	over := x.load - b.share(x)
	switch {
	case over > (b.high-1)*b.fair*x.weight && over >= b.minGain && (!b.byHeat || x.load/x.weight >= b.opt.MinLoad):
		return from, over
	case cold: // each may give a little, down to the same distance below its share
		if give := x.load - b.share(x)*(2-b.opt.Imbalance); give >= b.minGain {
			return from, give
		}
	}
	return -1, 0
}

// How many bins are tried as a target, the coolest first.
const targets = 4

// relieve plans one move that takes up to excess load from a bin, and tells
// whether it found one.
func (b *balance) relieve(from int, excess float64) bool {
	source := &b.bins[from]
	for _, to := range b.coolest(from) {
		target := &b.bins[to]
		best, g, t := choice{}, -1, b.receiver(target)
		if t < 0 || b.mayBeEven(source, target) {
			continue
		}
		limit := b.boundsOf(source, target, &b.groups[t], excess)
		for _, i := range source.groups {
			if !b.mayGive(i) {
				continue
			}
			limit.bytes = b.budget(&b.groups[i], &b.groups[t])
			if c := b.choose(i, limit); c.load > best.load {
				best, g = c, i
			}
		}
		if best.load < limit.gain {
			best, g = b.single(source, target, &b.groups[t])
		}
		if g < 0 || !b.pays(best) {
			continue
		}
		b.move(source, target, g, t, best)
		return true
	}
	return false
}

// coolest returns bins that can take something, the one with most room first.
func (b *balance) coolest(from int) []int {
	room := func(i int) float64 { return (b.share(&b.bins[i]) - b.bins[i].load) / b.bins[i].weight }
	var out []int
	for i := range b.bins {
		if i == from || room(i) <= 0 || b.receiver(&b.bins[i]) < 0 {
			continue
		}
		at, _ := slices.BinarySearchFunc(out, i, func(a, i int) int { return cmp.Or(cmp.Compare(room(i), room(a)), cmp.Compare(a, i)) })
		if at < targets {
			out = slices.Insert(out, at, i)
			out = out[:min(len(out), targets)]
		}
	}
	return out
}

// receiver returns the group of a bin, by index, that is to get slots, or -1:
// the one that owns fewest.
func (b *balance) receiver(x *bin) int {
	best := -1
	for _, i := range x.groups {
		if b.mayMove(i) && (best < 0 || len(b.groups[i].slots) < len(b.groups[best].slots)) {
			best = i
		}
	}
	return best
}

// mayMove tells whether slots may move to or from a group: not while a node of it
// may come back at any moment, and change who is busy.
func (b *balance) mayMove(i int) bool {
	g := &b.groups[i]
	return g.Founded && !g.shaky && !g.changing && g.leader >= 0 && g.migrations < perGroup
}

func (b *balance) mayGive(i int) bool { return b.mayMove(i) && len(b.groups[i].slots) > 0 }

// move plans the move of what was chosen of group g to group t.
func (b *balance) move(source, target *bin, g, t int, c choice) {
	from, to := &b.groups[g], &b.groups[t]
	slots := ranges(c.slots)
	reason := fmt.Sprintf("%s owns %d slots, %s owns %d", source.name, int(source.load), target.name, int(target.load))
	if b.byHeat {
		reason = fmt.Sprintf("%s has more load than %s: %.2f and %.2f of a node's share, and this is %s of its own",
			source.name, target.name, source.load/source.weight/b.mean, target.load/target.weight/b.mean, percent(c.load, source.load))
	}
	b.do(Action{Kind: MoveSlots, Slots: slots, From: from.ID, To: to.ID, Reason: reason})
	for _, s := range c.slots {
		b.pinned[s] = true
		source.base -= b.base(s)
		target.base += b.base(s)
	}
	from.slots = slices.DeleteFunc(from.slots, func(s uint16) bool {
		_, moved := slices.BinarySearch(c.slots, s)
		return moved
	})
	to.slots = append(to.slots, c.slots...)
	slices.Sort(to.slots)
	source.load -= c.load
	target.load += c.load
	from.migrations++
	to.migrations++
}

// explain says why nothing is moved.
func (b *balance) explain() {
	most, least := &b.bins[0], &b.bins[0]
	for i := range b.bins {
		x := &b.bins[i]
		if x.load/x.weight > most.load/most.weight {
			most = x
		}
		if x.load/x.weight < least.load/least.weight {
			least = x
		}
	}
	if b.in.HeatIncomplete != "" {
		return
	}
	if !b.byHeat {
		b.note("slots: less than %.0f ops/s on every node would follow a move, too little to judge by; groups own %d to %d slots",
			b.opt.MinLoad, int(least.load), int(most.load))
		return
	}
	state := fmt.Sprintf("at most %.2f is let be", b.high)
	if most.giant > 0 {
		state = "its hot slot would be as hot on any other node"
	} else if most.load/most.weight > b.high*b.fair {
		state = "no slots that may be moved now would better it for the price"
		if len(b.in.MoveBudgets) > 0 {
			state += " and fit below --max-memory"
		}
		if b.mayBeEven(most, least) {
			state = "the load is rising, and not all nodes have reported it yet"
		}
	}
	b.note("slots: the busiest node, %s, serves %.2f x a node's share of %.0f ops/s, the coolest, %s, %.2f x: %s",
		most.name, most.load/most.weight/b.mean, b.mean, least.name, least.load/least.weight/b.mean, state)
}

// movable returns the slots of a group that may be moved.
func (b *balance) movable(i int) []uint16 {
	out := make([]uint16, 0, len(b.groups[i].slots))
	for _, s := range b.groups[i].slots {
		if !b.pinned[s] && s < shard.Slots {
			out = append(out, s)
		}
	}
	return out
}
