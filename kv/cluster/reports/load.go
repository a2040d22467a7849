package reports

import (
	"raftkv/shard"
	"raftkv/shard/heat"
)

// idleOps is the cluster-wide rate, in operations a second, below which the cluster is idle.
const idleOps = 1

// Load returns the heat and the key count of each slot, or nil until the leaders of all groups have reported.
func (b *Board) Load(m *shard.Map) ([]heat.SlotHeat, []uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	total := 0
	for _, told := range b.loads {
		total += len(told.slots)
	}
	out, keys := make([]heat.SlotHeat, 0, total), make([]uint64, shard.Slots)
	for _, g := range m.DataGroups() {
		told, known := b.loads[g.ID]
		if !known {
			return nil, nil
		}
		for _, l := range told.slots {
			if m.Owner[l.Slot] != g.ID {
				continue // it has moved since
			}
			out = append(out, heat.SlotHeat{Slot: l.Slot, Reads: l.Reads, Writes: l.Writes})
			keys[l.Slot] = l.Keys
		}
	}
	return out, keys
}

// Memory returns the last Report.KeyBytes of each group, and the last Report.MoveBudget of each node that has one.
func (b *Board) Memory() (keyBytes map[uint32]int64, moveBudgets map[string]int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	keyBytes, moveBudgets = make(map[uint32]int64), make(map[string]int64)
	for group, told := range b.loads {
		keyBytes[group] = told.keyBytes
	}
	for node, last := range b.last {
		if last.moveBudget != nil {
			moveBudgets[node] = *last.moveBudget
		}
	}
	return keyBytes, moveBudgets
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
