package hll

import (
	"math"
	"testing"
)

func TestSaturatedSketchCountsAsOnAMD64(t *testing.T) {
	for _, value := range []int{highest - 1, highest} {
		var histogram [64]int
		histogram[value] = registers
		if got := estimate(&histogram); got != math.MinInt64 {
			t.Errorf("all registers are %d: %d", value, got)
		}
	}
}
