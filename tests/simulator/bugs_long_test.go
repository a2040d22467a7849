//go:build long

package simulator

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim"
	"raftkv/kv/verify/sim/trial"
	"raftkv/tests/cluster"
	"raftkv/tests/scenariotest"
)

var repeats = flag.Int("repeats", 0, "also reduce the failure of each planted bug, and repeat the result so many times")

// searches narrows the search for each planted bug to the workloads and faults that show it within a few short seeds.
var searches = map[string]string{
	"ack-before-commit":  "--workloads=register --faults=slow-links",
	"any-version":        "--workloads=version --faults=slow-links",
	"blind-scripts":      "--workloads=bank --faults=slow-links",
	"double-owner":       "--workloads=counter,append --faults=interrupted-move",
	"early-noop":         "--workloads=counter --faults=unsynced-leader,failover --for=15s",
	"foreign-terms":      "--workloads=counter --faults=late-votes",
	"forgetful-watch":    "--workloads=watch --faults=slow-links",
	"forgotten-votes":    "--workloads=counter --faults=winner-cut-off",
	"hollow-snapshots":   "--workloads=counter --faults=failing-disk",
	"late-forward":       "--workloads=order --faults=late-requests --for=10s",
	"left-votes":         "--workloads=register --faults=slow-step-down",
	"local-clock-expiry": "--workloads=expiry --faults=clock",
	"lossy-queue":        "--workloads=jobs --faults=clock",
	"lying-disk":         "--workloads=counter --faults=winner-cut-off",
	"no-apply-gate":      "--workloads=counter --faults=unsynced-leader",
	"no-barrier":         "--workloads=counter --faults=early-read",
	"no-commit-gate":     "--workloads=counter --faults=unsynced-leader",
	"no-fsync":           "--workloads=counter --faults=winner-cut-off",
	"no-sessions":        "--workloads=session --faults=resets,disk",
	"no-since":           "--workloads=order --faults=contended-keys",
	"stale-reads":        "--workloads=register,http --faults=late-answers,slow-step-down",
	"unconfirmed-pop":    "--workloads=disconnect --faults=late-requests",
	"vote-twice":         "--workloads=counter --faults=late-votes,election",
	"watch-by-record":    "--workloads=counter --faults=racing-transactions",

	"blind-prepare":        "--workloads=counter --faults=late-prepare",
	"expire-locked-key":    "--workloads=counter --faults=expiry-in-transaction",
	"late-step":            "--workloads=counter --faults=late-prepare",
	"missing-is-unchanged": "--workloads=counter --faults=half-resolved",
	"move-locked-slot":     "--workloads=counter --faults=stalled-transaction",
	"old-coordinator":      "--workloads=counter --faults=stalled-transaction",
	"one-look":             "--workloads=counter --faults=half-resolved",
	"read-past-lock":       "--workloads=counter --faults=half-resolved",
	"uncertain-is-abort":   "--workloads=counter --faults=uncertain-decision",
	"write-past-lock":      "--workloads=counter --faults=stalled-transaction",
}

// violation returns the first run of a search that breaks a promise.
func violation(t *testing.T, search string) *sim.Result {
	t.Helper()
	const seeds = 60
	for seed := range uint64(seeds) {
		if r := must(load(t).Run(t.Context(), plan(t, seed+1, search)))(t); r.Verdict == history.Violated {
			return r
		}
	}
	t.Fatalf("raftkv sim --seeds=%d %s finds nothing", seeds, search)
	return nil
}

func TestFindsEveryPlantedBug(t *testing.T) {
	for _, bug := range trial.Bugs() {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			if searches[bug] == "" {
				t.Fatal("add a search for this bug")
			}
			found := violation(t, fmt.Sprintf("--unsafe=%s --for=5s %s", bug, searches[bug]))
			t.Logf("seed %d, %d faults: %s", found.Trial.Seed, len(found.Trial.Faults), found.Problems[0].Check)
			if *repeats > 0 {
				reduceAndRepeat(t, found)
			}
		})
	}
}

func reduceAndRepeat(t *testing.T, found *sim.Result) {
	reduced, dir := load(t).Shrink(t.Context(), found, 8, nil), t.TempDir()
	if len(reduced.Trial.Faults) > 5 {
		t.Errorf("it was reduced to %d faults", len(reduced.Trial.Faults))
	}
	if err := reduced.Save(dir); err != nil {
		t.Fatal(err)
	}
	for range *repeats {
		if again := scenariotest.Run(t, "--sim", filepath.Join(dir, scenario.ScheduleFile))[0]; again.Hash != reduced.Hash {
			t.Fatalf("history %s was repeated as %s", reduced.Hash, again.Hash)
		}
	}
}

// The command runs the same trials as the tests here, stops at the first violation, and keeps its schedule.
func TestSearchStopsAtAViolation(t *testing.T) {
	search := "--unsafe=no-fsync --for=5s " + searches["no-fsync"]
	want := violation(t, search)
	command := "sim --json --jobs=1 --seeds=60 --shrink=0 --out=" + t.TempDir() + " " + search
	code, stdout, stderr := run(t, cluster.Binary(t), strings.Fields(command)...)
	var last struct {
		sim.Result
		Dir string
	}
	for line := range strings.Lines(stdout) {
		if err := json.Unmarshal([]byte(line), &last); err != nil {
			t.Fatalf("%v in %s", err, line)
		}
	}
	if code != 1 || last.Verdict != history.Violated || last.Hash != want.Hash {
		t.Fatalf("exit code %d, want 1 and history %s\n%s%s", code, want.Hash, stdout, stderr)
	}
	if _, err := os.Stat(filepath.Join(last.Dir, scenario.ScheduleFile)); err != nil {
		t.Error(err)
	}
}
