//go:build long

// Package simulator tests `raftkv sim`, `raftkv run` and package sim, with the real module.
package simulator

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"raftkv/kv/verify/sim"
	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// modulePath returns the module beside the program under test, and builds it there if make has not.
func modulePath(t *testing.T) string {
	path := filepath.Join(filepath.Dir(cluster.Binary(t)), sim.ModuleFile)
	if _, err := os.Stat(path); err != nil {
		build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-buildmode=c-shared", "-o", path, "raftkv/kv/verify/sim/module")
		build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	return path
}
