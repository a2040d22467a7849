package trial

import (
	"testing"
	"time"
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
