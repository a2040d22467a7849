//go:build long

package simulator

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/tests/cluster"
)

// runScenarios returns the results of `raftkv run`, and checks that its exit code agrees with them.
func runScenarios(t *testing.T, args ...string) (results []scenario.Result) {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(cluster.Binary(t), append([]string{"run", "--json", "--out", t.TempDir()}, args...)...)
	cmd.Stderr = &stderr
	stdout, _ := cmd.Output()
	code := 0
	for line := range strings.Lines(string(stdout)) {
		var r scenario.Result
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatalf("%v\n%s", err, line)
		}
		if results = append(results, r); r.Verdict == history.Violated {
			code = 1
		}
	}
	if got := cmd.ProcessState.ExitCode(); got != code || len(results) == 0 {
		t.Fatalf("exit code %d, want %d\n%s%s", got, code, stdout, &stderr)
	}
	return results
}

// testLibrary runs each built-in scenario as it is, and with its rule broken. It returns the folder with the first runs.
func testLibrary(t *testing.T, flags ...string) (dir string) {
	dir = t.ArtifactDir()
	results := runScenarios(t, append(flags, "--keep", "--out", dir, "--all", filepath.Join("testdata", "language.scenario"))...)
	want := 1
	for _, name := range scenario.BuiltinNames() {
		if !slices.Contains(flags, "--sim") || must(scenario.Builtin(name))(t).CheckSimulated() == nil {
			want++
		}
	}
	if len(results) != want {
		t.Errorf("%d scenarios have run, want %d", len(results), want)
	}
	byRule := make(map[string][]string)
	for _, r := range results {
		if r.Verdict != history.Correct {
			t.Errorf("%s\n%s", r.Summary(), r.Explanation())
		}
		if s, err := scenario.Builtin(r.Name); err == nil && s.FailsWith != "" {
			byRule[s.FailsWith] = append(byRule[s.FailsWith], s.Name)
		}
	}
	testBrokenRules(t, byRule, flags...)
	return dir
}

// testBrokenRules checks that the scenarios of each rule fail without it.
func testBrokenRules(t *testing.T, byRule map[string][]string, flags ...string) {
	for rule, names := range byRule {
		t.Run(rule, func(t *testing.T) {
			t.Parallel()
			for _, r := range runScenarios(t, append(append(names, "--unsafe", rule, "--out", t.ArtifactDir()), flags...)...) {
				// A wait that times out, or a node that dies, would not be the rule's doing.
				wrongReply := r.Failure != nil && r.Failure.Line > 0 && !strings.Contains(r.Failure.Actual, "timed out after")
				if r.Verdict != history.Violated || !wrongReply && len(r.Problems) == 0 {
					t.Errorf("the broken rule was not found: %s\n%s", r.Summary(), r.Explanation())
				}
			}
		})
	}
}

func TestScenariosInTheSimulator(t *testing.T) {
	modulePath(t)
	judgeRuns(t, testLibrary(t, "--sim"))
}
