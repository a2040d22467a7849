package plan

import (
	"slices"
	"testing"

	"raftkv/shard"
)

// Each slot has 1000 bytes, and n2 has a replica of every group.
func TestMovesForLoadFitTheMemory(t *testing.T) {
	s := rested(t, 3, Options{}, nil)
	for _, c := range []struct {
		name                string
		hot, running        int // slots
		budget              int64
		wantLeast, wantMost int // slots
	}{
		{"ample memory", 5000, 0, 1 << 30, 1024, 2048},
		{"a range", 5000, 0, 300_000, 250, 300},
		{"beside a running move", 5000, 200, 300_000, 80, 100},
		{"hot slots", 30, 0, 3000, 3, 3},
		{"one of two giant slots", 2, 0, 1000, 1, 1},
		{"no slot fits", 2, 0, 999, 0, 0},
	} {
		s.heat = slotHeat(func(int) float64 { return 30_000 / float64(c.hot) })[:c.hot]
		in := s.input()
		in.Keys, in.KeyBytes = slices.Repeat([]uint64{10}, shard.Slots), map[uint32]int64{1: 100, 2: 100, 3: 100}
		in.MoveBudgets = map[string]int64{"n2": c.budget}
		if c.running > 0 {
			in.Map.Migrations = []shard.Migration{{From: 1, To: 2, Slots: []shard.Range{{0, uint16(c.running - 1)}}}}
		}
		moved := 0
		for _, a := range Plan(in) {
			moved += shard.SlotCount(a.Slots)
		}
		if moved < c.wantLeast || moved > c.wantMost {
			t.Errorf("%s: %d slots move, want %d to %d", c.name, moved, c.wantLeast, c.wantMost)
		}
	}
}
