//go:build long

// Package scenarios tests `raftkv run` on real processes. Scenarios have time limits, so the package runs alone.
package scenarios

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/tests/cluster"
	"raftkv/tests/scenariotest"
)

func TestMain(m *testing.M) { cluster.Main(m) }

func TestScenariosOnProcesses(t *testing.T) { scenariotest.Library(t, "--jobs=2") }

func TestCourseOnProcesses(t *testing.T) { scenariotest.Course(t, "*", "--jobs=4") }

// The gate runs one short scenario of each lab.
func TestCourseSample(t *testing.T) {
	scenariotest.Course(t, `3A-reelection 3B-follower-returns 3C-only-copy-restarts 3D-restart-twice 4A-leader-fails 4B-clients
		4C-majority-needs-snapshot 5A-delete 5B-group-down 5C-controller-returns`, "--jobs=4")
}

func TestCourseFindsPlantedBugs(t *testing.T) { scenariotest.CourseWithBugs(t, "--jobs=2") }

// The simulator has neither of the real stores, and the other scenarios use raft-wal.
func TestScenariosOnBoltDB(t *testing.T) {
	args := []string{"--jobs=2"}
	for _, name := range []string{"kill-all", "snapshot-install"} {
		s, err := scenario.Builtin(name)
		if err != nil {
			t.Fatal(err)
		}
		args = append(args, scenariotest.File(t, "cluster --log-store boltdb\n"+s.Text))
	}
	for _, r := range scenariotest.Run(t, args...) {
		if r.Verdict != history.Correct {
			t.Errorf("%s\n%s", r.Summary(), r.Explanation())
		}
	}
}

// A short file of a stranger must not exhaust the memory.
func TestScenariosHaveLimits(t *testing.T) {
	for text, want := range map[string]string{
		"SETRANGE k 8000000 x\nrepeat 100000: GET k": "exceed 256 MiB",
		"repeat 10000: traffic 0-16383 10/s":         "and 100 `traffic` statements",
		"repeat 2: traffic 0-16383 60000/s":          "100000 reads per second",
	} {
		out, err := exec.Command(cluster.Binary(t), "run", "--out", t.TempDir(), scenariotest.File(t, text)).CombinedOutput()
		if exit, failed := errors.AsType[*exec.ExitError](err); !failed || exit.ExitCode() != 2 || !strings.Contains(string(out), want) {
			t.Errorf("%q: %v, want exit code 2 and %q:\n%s", text, err, want, out)
		}
	}
}
