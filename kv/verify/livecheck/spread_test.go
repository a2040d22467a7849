package livecheck

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

func TestSpreadGivesEachGroupEquallyManyKeys(t *testing.T) {
	f := newFake(t)
	traffic := start(t, f)
	more(t, traffic, 200)
	began := time.Now().UnixMilli()
	// The last group has all the first keys, or nearly all. One without slots can have none.
	groups := []wire.GroupStatus{{}, {Slots: []shard.Range{{0, 0}}}, {Slots: []shard.Range{{1, 9}}}, {Slots: []shard.Range{{10, 16383}}}}
	cluster.Eventually(t, "three keys in each group, and no old ones", func() error {
		traffic.Spread(groups)
		slots := traffic.State().Slots
		for _, g := range groups[1:] {
			if own := slices.DeleteFunc(slices.Clone(slots), func(slot uint16) bool { return !covers(g.Slots, slot) }); len(own) != 3 {
				return fmt.Errorf("the keys are in the slots %v", slots)
			}
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		if queueKeys := 2; len(f.keys) != len(slots)+queueKeys {
			return fmt.Errorf("the cluster has the keys %v", f.keys)
		}
		return nil
	})
	before := traffic.State()
	traffic.Spread(groups)
	more(t, traffic, 500)
	if s := traffic.State(); s.LastViolation != nil || s.CorrectFromMS < began || !slices.Equal(s.Slots, before.Slots) {
		t.Errorf("violation: %+v; correct from %d, spread at %d; slots %v, then %v",
			s.LastViolation, s.CorrectFromMS, began, before.Slots, s.Slots)
	}
}

func TestSpreadKeepsTheEvidenceIfEachGroupKeepsAKey(t *testing.T) {
	traffic := start(t, newFake(t))
	more(t, traffic, 200)
	before := traffic.State()
	var groups []wire.GroupStatus
	for _, slots := range []shard.Range{{0, 5460}, {5461, 10922}, {10923, 16383}} {
		groups = append(groups, wire.GroupStatus{Slots: []shard.Range{slots}})
	}
	cluster.Eventually(t, "a ninth key", func() error {
		traffic.Spread(groups)
		if slots := traffic.State().Slots; len(slots) != 9 {
			return fmt.Errorf("the keys are in the slots %v", slots)
		}
		return nil
	})
	if from := traffic.State().CorrectFromMS; from != before.CorrectFromMS {
		t.Errorf("the answers count only from %d instead of %d", from, before.CorrectFromMS)
	}
}
