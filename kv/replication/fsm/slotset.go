package fsm

import (
	"math/bits"

	"raftkv/shard"
)

// slotSet is a set of slots.
type slotSet [shard.Slots / 64]uint64

func (s *slotSet) has(slot uint16) bool { return s[slot/64]&(1<<(slot%64)) != 0 }

func (s *slotSet) add(slot uint16) { s[slot/64] |= 1 << (slot % 64) }

// servedSlots are those that a group serves, as readers see them.
type servedSlots struct {
	slotSet
	list []shard.Range // the same slots
	all  bool
}

// ranges lists the set in order.
func (s *slotSet) ranges() []shard.Range {
	var out []shard.Range
	for i, word := range s {
		for ; word != 0; word &= word - 1 {
			slot := uint16(i*64 + bits.TrailingZeros64(word)) //nolint:gosec // below shard.Slots
			if n := len(out); n > 0 && out[n-1].To()+1 == slot {
				out[n-1][1] = slot
			} else {
				out = append(out, shard.Range{slot, slot})
			}
		}
	}
	return out
}
