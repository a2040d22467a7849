package main

import (
	"strings"
	"testing"

	"raftkv/kv/verify/check"
)

func TestEveryFaultOfAClassIsInTheMatrix(t *testing.T) {
	classes, kinds := make(map[check.Class]bool), make(map[string]bool)
	for _, r := range faultRows {
		for _, line := range r.words {
			classes[check.Class(line)], kinds[strings.Fields(line)[0]] = true, true
		}
	}
	for _, c := range check.Explain() {
		for _, kind := range c.Kinds {
			if !classes[c.Class] && !kinds[string(kind)] {
				t.Errorf("`make faults` never injects %s: add a line to faultRows (tests/matrix/cell.go)", kind)
			}
		}
	}
}
