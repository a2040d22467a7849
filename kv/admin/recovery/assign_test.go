package recovery

import (
	"testing"

	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// TestShareOfOneSlot has all cases of copies that are of different moments of a migration.
func TestShareOfOneSlot(t *testing.T) {
	type has map[uint32]fsm.SlotOwnership
	for name, c := range map[string]struct {
		mapped      uint32 // the slot's owner by the map
		copies      has
		want        uint32
		gone, older bool
	}{
		"no migration":                             {1, has{1: {State: fsm.Owned, Epoch: 5}, 2: {}}, 1, false, false},
		"its group is gone":                        {1, has{2: {}}, 0, true, false},
		"nobody has ever owned it":                 {0, has{2: {}}, 0, false, false},
		"being copied":                             {1, has{1: {State: fsm.Exporting, Epoch: 5}, 2: {State: fsm.Installing, Epoch: 9}}, 1, false, false},
		"frozen":                                   {1, has{1: {State: fsm.Frozen, Epoch: 5}, 2: {State: fsm.Installing, Epoch: 9}}, 1, false, false},
		"activated, and the map does not know":     {1, has{1: {State: fsm.Frozen, Epoch: 5}, 2: {State: fsm.Owned, Epoch: 9}}, 2, false, false},
		"the source's copy has missed the freeze":  {2, has{1: {State: fsm.Exporting, Epoch: 5}, 2: {State: fsm.Owned, Epoch: 9}}, 2, false, false},
		"it came back, and a copy has missed that": {1, has{1: {State: fsm.Owned, Epoch: 12}, 2: {State: fsm.Owned, Epoch: 9}}, 1, false, false},
		"the target's copy lacks the end":          {2, has{1: {}, 2: {State: fsm.Installing, Epoch: 9}}, 2, true, false},
		"the target's copy has missed it":          {2, has{1: {State: fsm.Frozen, Epoch: 5}, 2: {State: fsm.Installing, Epoch: 9}}, 1, false, true},
		"the target's copy is from long before":    {2, has{1: {State: fsm.Owned, Epoch: 5}, 2: {}}, 1, false, true},
		"the map is from before the migration":     {1, has{1: {}, 2: {State: fsm.Owned, Epoch: 13}}, 2, false, false},
		"the target is gone":                       {3, has{1: {State: fsm.Frozen, Epoch: 5}}, 1, false, true},
	} {
		copies := make(map[uint32]claims)
		for id, claim := range c.copies {
			copies[id] = new([shard.Slots]fsm.SlotOwnership)
			copies[id][7] = claim
		}
		m := new(shard.Map)
		m.Epoch, m.Owner[7] = 12, c.mapped
		if name == "activated, and the map does not know" {
			m.Migrations = []shard.Migration{{Epoch: 9, Slots: []shard.Range{{7, 7}}, From: 1, To: 2}}
		}
		got := assignSlots(m, copies)
		if got.Owner[7] != c.want || (len(got.Lost)+len(got.Partial) > 0) != c.gone || (len(got.Stale) > 0) != c.older {
			t.Errorf("%s: group %d, gone %v, older %v", name, got.Owner[7], got.Lost, got.Stale)
		}
	}
}

// TestFillGivesToThoseWhoHaveLess fills the slots of a lost group.
func TestFillGivesToThoseWhoHaveLess(t *testing.T) {
	var s SlotAssignment
	for slot := range 10000 {
		s.Owner[slot] = 4
	}
	s.assignUnowned([]uint32{4, 6, 9})
	count := make(map[uint32]int)
	for _, owner := range s.Owner {
		count[owner]++
	}
	if count[0] != 0 || count[4] != 10000 || count[6] < 900 || count[9] < 900 {
		t.Errorf("slots by group: %v", count)
	}
}
