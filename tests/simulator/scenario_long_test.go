//go:build long

package simulator

import (
	"path/filepath"
	"strings"
	"testing"

	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/tests/scenariotest"
)

func TestScenariosInTheSimulator(t *testing.T) {
	modulePath(t)
	judgeRuns(t, scenariotest.Library(t, "--sim"))
}

func TestScenariosRepeatExactly(t *testing.T) {
	modulePath(t)
	edited := "# Another layout.\r\n" + strings.ReplaceAll(must(scenario.Builtin("figure-8"))(t).Text, "\n", "  # note\r\n\t")
	r := scenariotest.Run(t, "--sim", "--seeds=2", "--jobs=1", "figure-8", scenariotest.File(t, edited))
	if len(r) != 4 || r[0].Hash != r[2].Hash || r[1].Hash != r[3].Hash || r[0].Hash == r[1].Hash {
		t.Fatalf("seeds 1 and 2, twice: %+v", r)
	}
	if step := r[2].Steps[0]; step.Line != r[0].Steps[0].Line+1 || step.Text != "SET x 1" {
		t.Errorf("the first statement of the edited file is %+v", step)
	}
}

// Without a supervisor n2 would stay down. The file lacks the line "schedule", like those of earlier releases.
func TestSavedScheduleTakesConditions(t *testing.T) {
	modulePath(t)
	file := scenariotest.File(t, `seed 1
workload counter --clients 1 --think 100ms
after 1.2s: torn-write n2 for 5s seed 1
after 100ms: pause n3 for 500ms seed 2
wait until role(n3) == paused within 1s
wait until role(n2) == down within 4s
wait until role(n2) != down within 2s
sleep 1s`)
	if r := scenariotest.Run(t, "--sim", file)[0]; r.Verdict != history.Correct || len(r.Faults) != 2 {
		t.Errorf("%s\n%s", r.Summary(), r.Explanation())
	}
}

// Each file has shown a fault at the border between raftkv and the Raft library.
func TestReplicationRegressions(t *testing.T) {
	modulePath(t)
	t.Parallel()
	files := must(filepath.Glob(filepath.Join("testdata", "replication", "*"+scenario.Extension)))(t)
	for _, r := range scenariotest.Run(t, append([]string{"--sim", "--jobs=1"}, files...)...) {
		if r.Verdict != history.Correct {
			t.Errorf("%s\n%s", r.Summary(), r.Explanation())
		}
	}
}

func TestAuditorSeesFigure8(t *testing.T) {
	modulePath(t)
	t.Parallel()
	r := scenariotest.Run(t, "--sim", "--unsafe=early-noop", filepath.Join("testdata", "replication", "early-noop.scenario"))[0]
	if r.Verdict != history.Violated || !strings.Contains(r.Explanation(), "figure 8") {
		t.Errorf("%s\n%s", r.Summary(), r.Explanation())
	}
}

func TestLearnerWithASlowSnapshotStays(t *testing.T) {
	modulePath(t)
	t.Parallel()
	r := scenariotest.Run(t, "--sim", "--timeout=3m", filepath.Join("testdata", "slow-learner.scenario"))[0]
	if r.Verdict != history.Correct {
		t.Errorf("%s\n%s", r.Summary(), r.Explanation())
	}
}

func TestStartOfARunningNodeWarns(t *testing.T) {
	modulePath(t)
	for text, want := range map[string]bool{
		"kill leader\nstart leader":                                    true,
		"old = leader\nkill $old\nstart $old\npause $old\nresume $old": false,
	} {
		r := scenariotest.Run(t, "--sim", scenariotest.File(t, text))[0]
		if r.Verdict != history.Correct || strings.Contains(strings.Join(r.Warnings, ""), "`start $old`") != want {
			t.Errorf("%q: %s, warnings %q", text, r.Summary(), r.Warnings)
		}
	}
}

// A scenario that proves nothing must not pass.
func TestScenariosThatFail(t *testing.T) {
	modulePath(t)
	for text, want := range map[string]string{
		"when role(n1) == down: GET x":           "timed out after 1s",
		"after 100ms: GET x -> 1":                "actual:   nil",
		"SET x 1\nassert GET x -> 2 for 1s":      "actual:   1",
		"lose-reply INCRBY once\nINCR n":         "never fired; commands seen instead: INCR",
		"kill-all\nGET x":                        "is not running",
		"SET x 1\nwait until log(n1) lacks SET ": "SET x 1",
	} {
		file := scenariotest.File(t, text)
		r := scenariotest.Run(t, "--sim", "--timeout=1s", file)[0]
		if r.Verdict != history.Violated || !strings.Contains(r.Explanation(), want) {
			t.Errorf("%q: want a failure with %q: %s\n%s", text, want, r.Summary(), r.Explanation())
		}
	}
}

// A leader that cannot tell group 0 of a new voter must not retry in a busy loop, which the simulator reports.
func TestPromotionWithoutGroupZero(t *testing.T) {
	modulePath(t)
	file := scenariotest.File(t, `cluster --nodes 4 --copies 3
spare = others(voters)
hold entries to $spare group 1
meanwhile: remove-node follower
wait until events has "members: add epoch=" and events(leader) has "AddNonvoter group=1"
discard all group 0
sleep 2s
release
wait until events(leader) has "members: record"
sleep 1s
heal
`)
	if r := scenariotest.Run(t, "--sim", file)[0]; r.Verdict != history.Correct {
		t.Error(r.Explanation())
	}
}
