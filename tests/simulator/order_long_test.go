//go:build long

package simulator

import (
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/kv/verify/sim/trial"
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

func TestOrderOfPipelinedForwards(t *testing.T) {
	t.Parallel()
	for bug, want := range map[string]history.Result{"": history.Correct, string(probe.NoSince): history.Violated} {
		planned := smallTrial(7*time.Second,
			trial.Fault{For: 7 * time.Second, Lines: []string{"delay 2ms"}},
			trial.Fault{At: 2 * time.Second, For: 4 * time.Second, Sequence: "contended-keys", Seed: 1},
		)
		planned.Unsafe, planned.Workloads, planned.Clients = bug, []check.Workload{"order"}, 8
		r := must(load(t).Run(t.Context(), planned))(t)
		if r.Verdict != want || r.Reached[string(probe.ForwardsOverlap)] == 0 {
			t.Errorf("with the bug %q: %v, %v; reached %v", bug, r.Verdict, r.Problems, r.Reached)
		}
		t.Log(r.Problems, r.Reached)
	}
}
