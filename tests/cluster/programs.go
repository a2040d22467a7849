package cluster

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// programs is the folder of the programs under test. `make test` builds them once for
// all packages and names it; a package that is tested alone builds its own.
var programs = sync.OnceValues(func() (string, error) {
	if dir := os.Getenv("RAFTKV_TEST_PROGRAMS"); dir != "" {
		return dir, nil
	}
	dir, err := os.MkdirTemp("", "raftkv-test-bin-")
	if err != nil {
		return "", err
	}
	builtDir = dir
	if out, err := exec.Command("go", "build", "-o", dir, "raftkv/cmd/...").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the programs: %w\n%s", err, out)
	}
	return dir, nil
})

// builtDir is the folder that this process has made, or empty.
var builtDir string

// Main runs a package's tests under a guard (guard.go), calls the cleanup functions, and removes the programs and the shared cluster.
// Call it from TestMain.
func Main(m *testing.M, ends ...func()) {
	stopGuard, err := startGuard()
	if err != nil {
		log.Fatal("start the guard of the nodes: ", err)
	}
	code := m.Run()
	for _, end := range ends {
		end()
	}
	stopShared()
	stopGuard()
	if builtDir != "" {
		os.RemoveAll(builtDir)
	}
	os.Exit(code)
}

// Binary returns the path of raftkv.
func Binary(t testing.TB) string { return program(t, "raftkv") }

// Logfilter returns the path of logfilter.
func Logfilter(t testing.TB) string { return program(t, "logfilter") }

func program(t testing.TB, name string) string {
	t.Helper()
	if guardedDir == "" {
		t.Fatal("this package needs a TestMain that calls cluster.Main, or an interrupted test leaves its nodes running")
	}
	dir, err := programs()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, name)
}
