package plan

import (
	"math"

	"raftkv/shard"
)

// The source of a migration deletes its keys only at the end, so each node of the target group needs memory for all of them,
// even if it also has a replica of the source.
//
// A full cache evicts a little for a move: see MoveBudget and GrowthBudget in kv/cluster/eviction. The sizes of slots are estimates, so a
// single large slot may go unnoticed.

// bytes estimates the memory of a slot.
func (b *balance) bytes(slot uint16) int64 {
	if int(slot) >= len(b.in.Keys) {
		return 0
	}
	return int64(b.in.Keys[slot]) * b.in.KeyBytes[b.in.Map.Owner[slot]]
}

// budget returns how many bytes a further move to a group may have. Moves by number have no bound: they fill the groups of
// new nodes, which is how a full cluster gets more memory.
func (b *balance) budget(from, to *group) int64 {
	least := int64(math.MaxInt64)
	if !b.byHeat {
		return least
	}
	for _, r := range to.Replicas {
		if budget, bounded := b.in.MoveBudgets[r.Node]; bounded {
			least = min(least, budget-b.incoming(r.Node))
		}
		if budget, bounded := b.in.GrowthBudgets[r.Node]; bounded && from.On(r.Node) == nil {
			least = min(least, budget-b.incoming(r.Node))
		}
	}
	return max(least, 0)
}

// incoming returns the bytes of the running and planned migrations to the groups of a node.
func (b *balance) incoming(node string) (bytes int64) {
	add := func(to uint32, slots []shard.Range) {
		if g := b.in.Map.Group(to); g != nil && g.On(node) != nil {
			for slot := range shard.Each(slots) {
				bytes += b.bytes(slot)
			}
		}
	}
	for _, x := range b.in.Map.Migrations {
		add(x.To, x.Slots)
	}
	for _, a := range b.actions {
		if a.Kind == MoveSlots {
			add(a.To, a.Slots)
		}
	}
	return bytes
}
