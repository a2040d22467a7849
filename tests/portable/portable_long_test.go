//go:build long

// Package portable checks on Linux the code that macOS uses.
package portable

import (
	"os"
	"os/exec"
	"runtime"
	"testing"
)

func mustRun(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// asOnMacOS runs shell commands at the root of the source tree, with the portable files and without /proc.
func asOnMacOS(t *testing.T, commands string) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", commands)
	if runtime.GOOS == "linux" {
		cmd = exec.Command("sh", "tests/portable/run.sh", "sh", "-ec", "test ! -e /proc/1\n"+commands)
	}
	cmd.Dir = "../.."
	mustRun(t, cmd)
}

func TestVetForMacOS(t *testing.T) {
	cmd := exec.Command("go", "vet", "-trimpath", "-tags=long", "raftkv/...")
	cmd.Env = append(os.Environ(), "GOOS=darwin", "GOARCH=arm64", "CGO_ENABLED=0", "GOGC=400")
	mustRun(t, cmd)
}

func TestLocalCluster(t *testing.T) {
	asOnMacOS(t, `
		make build
		sh tests/portable/quickstart.sh --ports auto`)
}

func TestPackagesWithPortableFiles(t *testing.T) {
	asOnMacOS(t, `
		make build
		packages=$(find ./cmd ./kv ./shard ./snapshot -name '*_other.go' -exec dirname {} \; | sort -u)
		RAFTKV_TEST_PROGRAMS="$PWD/.build" go test -count=1 -vet=off -p=1 ./cmd/raftkv $packages`)
}

func TestCommandsUnderLocks(t *testing.T) {
	asOnMacOS(t, `
		make build
		RAFTKV_TEST_PROGRAMS="$PWD/.build" go test -count=1 -vet=off -tags=long -run='^Test(Command|Work|Terminal)' ./tests/locks`)
}

func TestCrowds(t *testing.T) {
	asOnMacOS(t, `
		make build
		RAFTKV_TEST_PROGRAMS="$PWD/.build" go test -count=1 -vet=off -tags=long -run=TestCrowds/plain ./tests/crowds`)
}

func TestReadme(t *testing.T) {
	asOnMacOS(t, `
		make build
		RAFTKV_TEST_PROGRAMS="$PWD/.build" go test -count=1 -vet=off -tags=long -run='^TestReadme$' ./tests/manual`)
}
