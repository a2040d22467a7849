package plan

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"raftkv/shard"
	"raftkv/shard/heat"
	"raftkv/tests/long"
)

// eachShape runs a test on balanced clusters of several shapes, with ten keys in each slot and noisy measurements.
func eachShape(t *testing.T, test func(t *testing.T, s *sim)) {
	type layout struct{ nodes, groups, copies int }
	shapes, seeds := []layout{{3, 3, 1}, {6, 3, 3}, {2, 2, 1}, {3, 3, 3}, {5, 5, 3}, {3, 6, 3}, {3, 4, 3}, {9, 9, 3}}, 2
	if !long.Run {
		shapes, seeds = shapes[:2], 1
	}
	for i, shape := range shapes {
		for seed := i * seeds; seed < (i+1)*seeds; seed++ {
			t.Run(fmt.Sprintf("%+v seed %d", shape, seed), func(t *testing.T) {
				s := newSim(t.Fatalf, uint64(seed), shape.nodes, Options{Groups: shape.groups, Replicas: shape.copies})
				s.rest(200)
				s.keys, s.noise = slices.Repeat([]uint64{10}, shard.Slots), 0.05
				if shape.groups > shape.nodes { // nodes may lead different numbers of groups
					s.heat = s.skewed(9000, 0, nil)
					s.rest(200)
				}
				s.moved = 0
				clear(s.trips[:])
				test(t, s)
			})
		}
	}
}

// skewed returns load of which a share is on the hot slots, and the rest is even over the slots with keys.
func (s *sim) skewed(ops, share float64, hot []uint16) []heat.SlotHeat {
	var load [shard.Slots]float64
	for _, slot := range hot {
		load[slot] = ops * share / float64(len(hot))
	}
	total := uint64(0)
	for _, keys := range s.keys {
		total += keys
	}
	return slotHeat(func(slot int) float64 { return load[slot] + ops*(1-share)*float64(s.keys[slot])/float64(total) })
}

// someSlots returns up to n random slots of group 1.
func (s *sim) someSlots(n int) []uint16 {
	slots := slices.Collect(shard.Each(s.m.SlotsOf(1)))
	s.rng.Shuffle(len(slots), func(i, j int) { slots[i], slots[j] = slots[j], slots[i] })
	return slots[:min(n, len(slots))]
}

// wantEven fails unless the nodes that can lead have about the same load.
func (s *sim) wantEven() {
	if factor := s.factor() * min(1, float64(len(s.m.DataGroups()))/float64(len(s.m.Nodes))); factor > 1.2 {
		s.fatal("the busiest node has %.2f times its share: %q", factor, s.notes)
	}
}

func TestBurstsOnOneKeyMoveNoColdData(t *testing.T) {
	for _, stride := range []int{1, 20} { // between slots with keys
		eachShape(t, func(t *testing.T, s *sim) {
			for slot := range s.keys {
				if slot%stride != 0 {
					s.keys[slot] = 0
				}
			}
			s.lag = true
			hot := s.someSlots(1)
			for _, share := range []float64{0.15, 0.3, 0.99, 0.6, 0} {
				s.heat = s.skewed(9000, share, hot)
				s.rest(200)
			}
			s.heat = nil
			s.rest(200)
			if trips := slices.Max(s.trips[:]); s.moved > 500/stride || trips > 1 { // an earlier imbalance may be evened out
				t.Errorf("%d slots have moved, up to %d times", s.moved, trips)
			}
		})
	}
}

func TestHotSetsAreCuredWithLittleData(t *testing.T) {
	for _, c := range []struct{ hot, mostMoved int }{{60, 100}, {300, 999}, {3000, 5000}, {shard.Slots, 5000}} {
		eachShape(t, func(t *testing.T, s *sim) {
			s.heat = s.skewed(20_000, 0.5+0.4*s.rng.Float64(), s.someSlots(c.hot))
			s.rest(400)
			s.wantEven()
			if s.moved > c.mostMoved {
				t.Errorf("%d slots have moved for %d hot ones", s.moved, c.hot)
			}
			moved := s.moved
			s.heat = nil
			s.rest(200)
			if c.hot < 1000 && s.moved > moved {
				t.Errorf("%d slots have moved after the load on %d", s.moved-moved, c.hot)
			}
		})
	}
}

func TestMovesForLoadTogetherKeepTheReserve(t *testing.T) {
	eachShape(t, func(t *testing.T, s *sim) {
		fullest := func() int64 { return slices.Max(slices.Collect(maps.Values(s.memory()))) }
		s.limit = fullest() + 3000
		s.heat = s.skewed(20_000, 0.9, s.someSlots(shard.Slots))
		s.rest(400)
		if s.moved == 0 || fullest() > s.limit {
			t.Errorf("after %d moved slots the nodes have %v bytes, and may have %d", s.moved, s.memory(), s.limit)
		}
		if len(s.m.Nodes) == s.opt.Replicas { // no move adds data to a node
			s.wantEven()
		}
	})
}

func TestLoadThatOnlySeemsUnevenMovesNothing(t *testing.T) {
	s := rested(t, 3, Options{}, nil)
	s.heat = slotHeat(func(slot int) float64 { return float64(min(s.m.Owner[slot]-1, 1)) })
	uneven, fixed, incomplete := s.input(), s.input(), s.input()
	fixed.FixedLoad, incomplete.HeatIncomplete = map[uint32]float64{1: shard.Slots / 3}, "n1 has restarted"
	if len(Plan(uneven)) == 0 || len(Plan(fixed)) > 0 || len(Plan(incomplete)) > 0 {
		t.Errorf("uneven load: %v; with fixed load: %v; incomplete: %v", Plan(uneven), Plan(fixed), Plan(incomplete))
	}
}

// Balancing for load leaves uneven numbers of slots and leaders. A restart or an upgrade must not even them out.
func TestIncompleteLoadUndoesNoBalancing(t *testing.T) {
	for _, shape := range []struct{ nodes, groups int }{{3, 6}, {12, 12}} {
		s := rested(t, shape.nodes, Options{Groups: shape.groups}, nil)
		s.keys = slices.Repeat([]uint64{10}, shard.Slots)
		s.heat = s.skewed(20_000, 1, s.someSlots(shard.Slots))
		s.rest(400)
		in := s.input()
		in.HeatIncomplete = "n1 has restarted"
		if actions := Plan(in); len(actions) > 0 {
			t.Errorf("%+v: %v", shape, actions)
		}
	}
}

func TestIncompleteLoadStillFillsANewGroup(t *testing.T) {
	s := rested(t, 3, Options{}, nil)
	for slot := range s.m.Owner {
		s.m.Owner[slot] = min(s.m.Owner[slot], 2)
	}
	s.heat = slotHeat(func(int) float64 { return 1 })
	in := s.input()
	in.HeatIncomplete = "n1 runs an earlier release"
	if actions := Plan(in); len(actions) == 0 || actions[0].Kind != MoveSlots || actions[0].To != 3 {
		t.Errorf("group 3 has no slots, and the plan is %v", actions)
	}
}

func TestNodeThatAwaitsALeadershipKeepsItsShare(t *testing.T) {
	s := rested(t, 3, Options{}, nil)
	s.heat = slotHeat(func(int) float64 { return 1 })
	in := s.input()
	in.Leaders[3] = in.Leaders[2] // after an outage
	in.Recent.Leaders = map[uint32]time.Time{2: in.Now, 3: in.Now}
	if actions := Plan(in); len(actions) > 0 {
		t.Errorf("under even load: %v", actions)
	}
}

// When even load begins, the first node to report it seems to have all of it.
func TestLoadThatOneNodeReportsFirstMovesNoSlots(t *testing.T) {
	s := newSim(t.Fatalf, 1, 3, Options{Groups: 3, Replicas: 3})
	s.rest(200)
	s.keys = slices.Repeat([]uint64{3}, shard.Slots)
	s.heat = s.skewed(3000, 1, s.someSlots(shard.Slots))
	for unreported, want := range map[float64]bool{0: true, 1000: true, 3000: false} {
		in := s.input()
		in.Recent, in.UnreportedLoad = Recent{}, unreported
		if got := Plan(in); slices.ContainsFunc(got, func(a Action) bool { return a.Kind == MoveSlots }) != want {
			t.Errorf("with %v unreported: %v", unreported, got)
		}
	}
}
