package recovery

import (
	"maps"
	"slices"

	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// SlotAssignment says which surviving group continues with each slot.
type SlotAssignment struct {
	Owner [shard.Slots]uint32 // 0: none does
	// Lost are slots whose data is in none of the copies.
	Lost []shard.Range
	// Partial are slots that had left one copy, and only begun to arrive in another.
	Partial []shard.Range
	// Stale are slots that had moved on to a group which is gone, or whose copy had not caught
	// up with that: what is left of them is from before.
	Stale []shard.Range
}

type claims = *[shard.Slots]fsm.SlotOwnership

// assignSlots chooses the copy that continues with each slot. The copies are from different moments, so two may claim a
// slot, or none may serve it. The group that owned the slot last has all its data, frozen or not; a group that was
// importing it has only a part.
func assignSlots(m *shard.Map, copies map[uint32]claims) (out SlotAssignment) {
	groups := slices.Sorted(maps.Keys(copies))
	for slot := range uint16(shard.Slots) {
		best, whole, since := shard.Controller, false, uint64(0)
		for _, id := range groups {
			c := copies[id][slot]
			if c.State == fsm.Absent {
				continue
			}
			has := c.State != fsm.Installing
			if best == shard.Controller || has && !whole || has == whole && c.Epoch > since {
				best, whole, since = id, has, c.Epoch
			}
		}
		out.Owner[slot] = best
		switch owner := m.Owner[slot]; {
		case best == shard.Controller && owner != shard.Controller:
			out.Lost = append(out.Lost, shard.Range{slot, slot})
		case best == shard.Controller: // the cluster had not begun
		case !whole:
			out.Partial = append(out.Partial, shard.Range{slot, slot})
		case best != owner && owner != shard.Controller && !cameLater(m, slot, best, since):
			out.Stale = append(out.Stale, shard.Range{slot, slot})
		}
	}
	out.Lost, out.Partial, out.Stale = shard.Normalize(out.Lost), shard.Normalize(out.Partial), shard.Normalize(out.Stale)
	return out
}

// cameLater reports whether a group came to own a slot by a migration whose end the map does not know.
func cameLater(m *shard.Map, slot uint16, group uint32, epoch uint64) bool {
	x := m.Migrating(slot)
	return epoch > m.Epoch || x != nil && x.To == group && x.Epoch == epoch
}

// assignUnowned gives the slots that have no owner to the groups that have the fewest.
func (s *SlotAssignment) assignUnowned(groups []uint32) {
	count := make(map[uint32]int)
	for _, owner := range s.Owner {
		count[owner]++
	}
	slot := 0
	for i, id := range slices.Sorted(slices.Values(groups)) {
		left := len(groups) - i
		for want := (shard.Slots + len(groups) - 1) / len(groups); slot < shard.Slots && (count[id] < want || left == 1); slot++ {
			if s.Owner[slot] == shard.Controller {
				s.Owner[slot] = id
				count[id]++
			}
		}
	}
}
