//go:build long

package simulator

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/logline"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim"
	"raftkv/kv/verify/sim/trial"
	"raftkv/tests/cluster"
)

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

// run returns a program's exit code, standard output and standard error.
func run(t *testing.T, program string, args ...string) (int, string, string) {
	var stdout, stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = t.TempDir(), &stdout, &stderr
	if err := cmd.Run(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()
}

// searchHashes runs `raftkv sim` for consecutive seeds, which must all be correct, and returns the hashes of their histories.
func searchHashes(t *testing.T, first, seeds uint64, flags ...string) []string {
	t.Helper()
	args := append([]string{"sim", fmt.Sprint("--seed=", first), fmt.Sprint("--seeds=", seeds)}, flags...)
	code, stdout, stderr := run(t, cluster.Binary(t), append(args, "--json", "--shrink=0", "--out", t.ArtifactDir())...)
	hashes := make([]string, seeds)
	for line := range strings.Lines(stdout) {
		var r sim.Result
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatalf("%v in %s", err, line)
		}
		if r.Verdict != history.Correct || r.Operations == 0 {
			t.Errorf("seed %d is %s after %d operations: %v %v", r.Trial.Seed, r.Verdict, r.Operations, r.Problems, r.Undecided)
		}
		hashes[r.Trial.Seed-first] = r.Hash
	}
	if code != 0 || slices.Contains(hashes, "") {
		t.Fatalf("raftkv %s: exit code %d, histories %q\n%s", strings.Join(args, " "), code, hashes, stderr)
	}
	return hashes
}

// Only the default search has operators, the liveness check and disrupted writes: a focus or a short run leaves them out.
func TestDefaultSearch(t *testing.T) {
	modulePath(t)
	const seeds = 3
	together, alone := searchHashes(t, 1, seeds, "--jobs=2"), searchHashes(t, seeds, 1)
	if alone[0] != together[seeds-1] || together[0] == together[1] {
		t.Errorf("the histories are %v in parallel, and the last one alone is %v", together, alone)
	}
}

func smallTrial(length time.Duration, faults ...trial.Fault) trial.Trial {
	return trial.Trial{
		Seed: 1, Cluster: trial.Cluster{Nodes: 3, Groups: 1}, Length: length, Clients: 2, Think: 100 * time.Millisecond,
		Workloads: []check.Workload{check.Increments, check.Appends}, Faults: faults,
	}
}

func TestPlantedBugIsReducedAndRepeats(t *testing.T) {
	m := load(t)
	planned := smallTrial(4*time.Second,
		trial.Fault{At: 500 * time.Millisecond, For: time.Second, Lines: []string{"delay 5ms"}},
		trial.Fault{At: 2 * time.Second, For: 100 * time.Millisecond, Lines: []string{"kill-all"}},
		trial.Fault{At: 3 * time.Second, For: time.Second, Lines: []string{"clock NODE +1s"}},
	)
	honest := must(m.Run(t.Context(), planned))(t)
	if honest.Verdict != history.Correct {
		t.Fatalf("without the bug: %v %v", honest.Problems, honest.Undecided)
	}
	planned.Timing++
	if other := must(m.Run(t.Context(), planned))(t); other.Hash == honest.Hash {
		t.Error("another timing gives the same history")
	}

	planned.Unsafe = "no-fsync"
	failed := must(m.Run(t.Context(), planned))(t)
	if failed.Verdict != history.Violated {
		t.Fatalf("the bug was not found: %v", failed.Undecided)
	}
	smallest := m.Shrink(t.Context(), failed, 10, nil)
	if len(smallest.Faults) != 1 || smallest.Faults[0].Fault != "kill-all" {
		t.Errorf("it was reduced to %v", smallest.Faults)
	}

	dir := t.TempDir()
	if err := smallest.Save(dir); err != nil {
		t.Fatal(err)
	}
	code, stdout, stderr := run(t, cluster.Binary(t), "run", "--sim", filepath.Join(dir, scenario.ScheduleFile))
	if code != 1 || !strings.Contains(stdout, "history "+smallest.Hash) || !strings.Contains(stdout, ": kill-all\n") {
		t.Errorf("want history %s; exit code %d\n%s%s", smallest.Hash, code, stdout, stderr)
	}
	if _, stdout, stderr := run(t, cluster.Logfilter(t), dir); !strings.Contains(stdout, logline.Serves) {
		t.Errorf("logfilter shows no leader:\n%s%s", stdout, stderr)
	}
}

func TestRefusalsSayWhatToDo(t *testing.T) {
	alone := filepath.Join(t.TempDir(), "raftkv")
	if err := os.WriteFile(alone, must(os.ReadFile(cluster.Binary(t)))(t), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"sim"}, 1, "make sim-module"},
		{[]string{"sim", "--unsafe=typo"}, 2, "choose from stale-reads"},
		{[]string{"sim", "--for=2h"}, 2, "at most 1h"},
		{[]string{"run", "--sim", "pre-vote"}, 2, "make sim-module"},
		{[]string{"run", "--sim", alone}, 2, "a scenario must be text"},
	} {
		if code, _, stderr := run(t, alone, c.args...); code != c.code || !strings.Contains(stderr, c.want) {
			t.Errorf("%v: exit code %d, %s; want %d and %q", c.args, code, stderr, c.code, c.want)
		}
	}
}
