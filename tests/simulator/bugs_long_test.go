//go:build long

package simulator

import (
	"encoding/json"
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim"
	"raftkv/kv/verify/sim/trial"
	"raftkv/tests/cluster"
)

var repeats = flag.Int("repeats", 0, "also reduce the failure of each planted bug, and repeat the result so many times")

// searches narrows the search for each planted bug to the workloads and faults that show it within a few short seeds.
var searches = map[string]string{
	"ack-before-commit":  "--workloads=register --faults=slow-links",
	"any-version":        "--workloads=version --faults=slow-links",
	"blind-scripts":      "--workloads=bank --faults=slow-links",
	"double-owner":       "--workloads=counter,append --faults=interrupted-move",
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

type printedRun struct {
	sim.Result
	Dir string
}

// violation runs `raftkv sim`, which must find one, and returns its last run.
func violation(t *testing.T, args ...string) (last printedRun) {
	t.Helper()
	code, stdout, stderr := run(t, cluster.Binary(t), append([]string{"sim", "--json", "--jobs=1", "--out=" + t.TempDir()}, args...)...)
	for line := range strings.Lines(stdout) {
		last = printedRun{}
		if err := json.Unmarshal([]byte(line), &last); err != nil {
			t.Fatalf("%v in %s", err, line)
		}
	}
	if code != 1 || last.Verdict != history.Violated {
		t.Fatalf("exit code %d, and seed %d is %s\n%s", code, last.Trial.Seed, last.Verdict, stderr)
	}
	return last
}

func TestFindsEveryPlantedBug(t *testing.T) {
	modulePath(t)
	for _, bug := range trial.Bugs() {
		t.Run(bug, func(t *testing.T) {
			if searches[bug] == "" {
				t.Fatal("add a search for this bug")
			}
			search := fmt.Sprintf("--unsafe=%s --seeds=60 --for=5s --shrink=%d %s", bug, min(*repeats, 1)*8, searches[bug])
			found := violation(t, strings.Fields(search)...)
			t.Logf("seed %d, %d faults: %s", found.Trial.Seed, len(found.Trial.Faults), found.Problems[0].Check)
			if *repeats > 0 && len(found.Trial.Faults) > 5 {
				t.Errorf("it was reduced to %d faults", len(found.Trial.Faults))
			}
			for range *repeats {
				if again := runScenarios(t, "--sim", filepath.Join(found.Dir, scenario.ScheduleFile))[0]; again.Hash != found.Hash {
					t.Fatalf("history %s was repeated as %s", found.Hash, again.Hash)
				}
			}
		})
	}
}
