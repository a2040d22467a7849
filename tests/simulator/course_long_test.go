//go:build long

package simulator

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
)

// courseFiles returns the files of tests/course whose names match the patterns.
func courseFiles(t *testing.T, patterns string) (files []string) {
	for pattern := range strings.FieldsSeq(patterns) {
		matches := must(filepath.Glob(filepath.Join("..", "course", pattern+scenario.Extension)))(t)
		if len(matches) == 0 {
			t.Fatalf("no scenario matches %s", pattern)
		}
		files = append(files, matches...)
	}
	return files
}

func testCourse(t *testing.T, patterns string, flags ...string) {
	files := courseFiles(t, patterns)
	results := runScenarios(t, slices.Concat(flags, []string{"--out", t.ArtifactDir()}, files)...)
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

func TestCourseOnProcesses(t *testing.T) { testCourse(t, "*", "--jobs=4") }

func TestCourseInTheSimulator(t *testing.T) {
	modulePath(t)
	testCourse(t, "*", "--sim")
}

// The gate runs one short scenario of each lab.
func TestCourseSample(t *testing.T) {
	testCourse(t, `3A-reelection 3B-follower-returns 3C-only-copy-restarts 3D-restart-twice 4A-leader-fails 4B-clients
		4C-majority-needs-snapshot 5A-delete 5B-group-down 5C-controller-returns`, "--jobs=4")
}

func TestCourseFindsPlantedBugs(t *testing.T) {
	modulePath(t)
	byRule := make(map[string][]string)
	for _, file := range courseFiles(t, "*") {
		s := must(scenario.Parse(file, string(must(os.ReadFile(file))(t))))(t)
		if s.FailsWith != "" {
			byRule[s.FailsWith] = append(byRule[s.FailsWith], file)
		}
	}
	t.Run("simulator", func(t *testing.T) { testBrokenRules(t, byRule, "--sim") })
	t.Run("processes", func(t *testing.T) { testBrokenRules(t, byRule, "--jobs=2") })
}
