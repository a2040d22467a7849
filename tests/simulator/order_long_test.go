//go:build long

package simulator

import (
	"strings"
	"testing"

	"raftkv/kv/verify/history"
)

// This run fails with the mutant fence-only-on-arrival.
func TestOrderBehindKeyLeases(t *testing.T) {
	t.Parallel()
	r := simulate(t, `cluster --nodes 3 --groups 1
schedule
workload order --clients 2 --think 200ms
sleep 1s
sequence contended-keys for 4s seed 1`)
	if r.Verdict != history.Correct || len(r.Faults) != 1 || !strings.Contains(r.Faults[0].Fault, "contend") {
		t.Errorf("%s\n%s", r.Summary(), r.Explanation())
	}
}
