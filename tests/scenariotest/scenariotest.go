// Package scenariotest runs scenarios with `raftkv run`, for tests/simulator in virtual time and for tests/scenarios on real processes.
// Its paths are relative to those folders.
package scenariotest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/tests/cluster"
)

// Run returns the results of `raftkv run`, and checks that its exit code agrees with them.
func Run(t *testing.T, args ...string) (results []scenario.Result) {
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
		results = append(results, r)
		if r.Verdict == history.Violated {
			code = 1
		}
	}
	if got := cmd.ProcessState.ExitCode(); got != code || len(results) == 0 {
		t.Fatalf("exit code %d, want %d\n%s%s", got, code, stdout, &stderr)
	}
	return results
}

// File returns the name of a new scenario file with this text.
func File(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "test"+scenario.Extension)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// Library runs each built-in scenario as it is, and with its rule broken. It returns the folder with the first runs.
func Library(t *testing.T, flags ...string) (dir string) {
	dir = t.ArtifactDir()
	results := Run(t, append(flags, "--keep", "--out", dir, "--all", filepath.Join("..", "scenariotest", "language.scenario"))...)
	want := 1
	for _, name := range scenario.BuiltinNames() {
		s, err := scenario.Builtin(name)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(flags, "--sim") || s.CheckSimulated() == nil {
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
	checkBrokenRules(t, byRule, flags...)
	return dir
}

// checkBrokenRules checks that the scenarios of each rule fail without it.
func checkBrokenRules(t *testing.T, byRule map[string][]string, flags ...string) {
	for rule, names := range byRule {
		t.Run(rule, func(t *testing.T) {
			t.Parallel()
			for _, r := range Run(t, append(append(names, "--unsafe", rule, "--out", t.ArtifactDir()), flags...)...) {
				// A wait that times out, or a node that dies, would not be the rule's doing.
				wrongReply := r.Failure != nil && r.Failure.Line > 0 && !strings.Contains(r.Failure.Actual, "timed out after")
				if r.Verdict != history.Violated || !wrongReply && len(r.Problems) == 0 {
					t.Errorf("the broken rule was not found: %s\n%s", r.Summary(), r.Explanation())
				}
			}
		})
	}
}

// courseFiles returns the files of tests/course whose names match the patterns.
func courseFiles(t *testing.T, patterns string) (files []string) {
	for pattern := range strings.FieldsSeq(patterns) {
		matches, err := filepath.Glob(filepath.Join("..", "course", pattern+scenario.Extension))
		if err != nil || len(matches) == 0 {
			t.Fatalf("no scenario matches %s: %v", pattern, err)
		}
		files = append(files, matches...)
	}
	return files
}

// Course runs the scenarios of tests/course whose names match the patterns, which are separated by white space.
func Course(t *testing.T, patterns string, flags ...string) {
	files := courseFiles(t, patterns)
	results := Run(t, slices.Concat(flags, []string{"--out", t.ArtifactDir()}, files)...)
	var names []string
	for _, r := range results {
		names = append(names, r.Name)
		if r.Verdict != history.Correct || len(r.Warnings) > 0 {
			t.Errorf("%s %q\n%s", r.Summary(), r.Warnings, r.Explanation())
		}
	}
	if !slices.Equal(names, files) { // `make course` groups its lines by this order
		t.Errorf("got results for %v, want %v", names, files)
	}
}

// CourseWithBugs checks that each scenario of tests/course that names a planted bug fails with it.
func CourseWithBugs(t *testing.T, flags ...string) {
	byRule := make(map[string][]string)
	for _, file := range courseFiles(t, "*") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		s, err := scenario.Parse(file, string(text))
		if err != nil {
			t.Fatal(err)
		}
		if s.FailsWith != "" {
			byRule[s.FailsWith] = append(byRule[s.FailsWith], file)
		}
	}
	checkBrokenRules(t, byRule, flags...)
}
