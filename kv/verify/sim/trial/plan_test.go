package trial

import (
	"slices"
	"testing"
	"time"

	"raftkv/kv/verify/check"
)

func TestSearchDrawsEverySequence(t *testing.T) {
	drawn := make(map[string]bool)
	for seed := range uint64(100) {
		for _, f := range Plan(seed+1, 30*time.Second, Focus{}).Faults {
			drawn[f.Sequence] = true
		}
	}
	for _, kind := range Sequences {
		if !drawn[kind] {
			t.Errorf("%s is never drawn", kind)
		}
	}
}

func TestEachRoundOfSeedsHasEveryKind(t *testing.T) {
	seeds := uint64(len(swarmKinds())+duePerSeed-1) / duePerSeed
	for round := range uint64(5) {
		drawn := make(map[string]bool)
		for turn := range seeds {
			// Without expiring keys, no fault is left out.
			for _, f := range Plan(1+round*seeds+turn, 30*time.Second, Focus{Workloads: check.Workloads[:1]}).Faults {
				drawn[f.Sequence] = true
			}
		}
		for _, kind := range swarmKinds() {
			if slices.Contains(Sequences, kind) && !drawn[kind] {
				t.Errorf("round %d lacks %s", round, kind)
			}
		}
	}
}
