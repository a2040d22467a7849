//go:build long

// Package simulator tests `raftkv sim`, `raftkv run --sim` and package sim, with the real module. All its tests run in virtual time, so
// they need no idle machine. Scenarios on real processes are in tests/scenarios.
package simulator

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/pflag"

	"raftkv/kv/verify/check"
	"raftkv/kv/verify/sim"
	"raftkv/kv/verify/sim/trial"
	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// All tests share the module, because loading takes as long as a short run.
var (
	loading sync.Mutex
	loaded  *sim.Module
)

func load(t *testing.T) *sim.Module {
	loading.Lock()
	defer loading.Unlock()
	if loaded == nil {
		loaded = must(sim.Load(t.Context(), modulePath(t)))(t)
	}
	return loaded
}

// plan returns the trial of a seed that `raftkv sim` runs with these of its flags.
func plan(t *testing.T, seed uint64, line string) trial.Trial {
	flags := pflag.NewFlagSet("sim", pflag.ContinueOnError)
	length, unsafe := flags.Duration("for", 0, ""), flags.String("unsafe", "", "")
	workloads, faults := flags.StringSlice("workloads", nil, ""), flags.StringSlice("faults", nil, "")
	if err := flags.Parse(strings.Fields(line)); err != nil {
		t.Fatal(err)
	}
	focus := trial.Focus{Faults: *faults}
	for _, name := range *workloads {
		focus.Workloads = append(focus.Workloads, check.Workload(name))
	}
	if err := focus.Check(); err != nil {
		t.Fatal(err)
	}
	planned := trial.Plan(seed, *length, focus)
	planned.Unsafe = *unsafe
	return planned
}

// modulePath returns the module beside the program under test, and builds it there if make has not.
func modulePath(t *testing.T) string {
	path := filepath.Join(filepath.Dir(cluster.Binary(t)), sim.ModuleFile)
	if _, err := os.Stat(path); err != nil {
		build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-buildmode=c-shared", "-o", path, "raftkv/kv/ui/playground/module")
		build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	return path
}
