//go:build long

package simulator

import (
	"strings"
	"testing"
	"time"

	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim"
)

func simulate(t *testing.T, text string) *sim.ScenarioRun {
	return must(load(t).RunScenario(t.Context(), must(scenario.Parse("test", text))(t), time.Minute))(t)
}

func TestOperatorsAndLiveness(t *testing.T) {
	t.Parallel()
	r := simulate(t, `cluster --nodes 4 --copies 3
schedule
workload counter --clients 1 --think 200ms
sleep 1s
sequence small-limits for 1s seed 1
sequence remove-node for 1s seed 1
sequence liveness for 1s seed 1`)
	if r.Verdict != history.Correct || len(r.Faults) != 3 {
		t.Fatalf("%s\n%s", r.Summary(), r.Explanation())
	}
	for i, want := range []string{"limits are", "and removed", "make progress"} {
		if !strings.Contains(r.Faults[i].Fault, want) {
			t.Errorf("%q lacks %q", r.Faults[i].Fault, want)
		}
	}
}

// The check heals only the simulator's own faults, so this one stands for a bug.
func TestLivenessFindsAStuckGroup(t *testing.T) {
	t.Parallel()
	r := simulate(t, "discard entries group 1\nsequence liveness for 1s seed 1")
	if r.Verdict != history.Violated || len(r.Problems) == 0 || r.Problems[0].Check != "core makes progress" {
		t.Errorf("%s\n%s", r.Summary(), r.Explanation())
	}
}
