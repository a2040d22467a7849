// Command runner runs a tier of tests for the Makefile, from the root of the source tree. It prints the usual output of `go test`,
// the time of each stage, the slowest, skipped and retried tests, and a last line with the result. tiers.go defines the tiers.
//
//	runner short|gate|long [PACKAGE...]
package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

func main() {
	if len(os.Args) < 2 || tiers[os.Args[1]].stages == nil {
		fmt.Fprintln(os.Stderr, "usage: runner short|gate|long [PACKAGE...]")
		os.Exit(2)
	}
	passed, err := runTier(tiers[os.Args[1]], os.Args[2:], os.Stdout)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	if !passed {
		os.Exit(1)
	}
}

// runner holds the state of one run of a tier.
type runner struct {
	out         io.Writer
	flags       []string // of every `go test`
	all, wanted []string // packages
	tests       []event  // that have ended
	failed      bool
}

// runTier continues after a failed test, so that one run shows all failures.
func runTier(t tier, patterns []string, out io.Writer) (passed bool, err error) {
	began, r := time.Now(), &runner{out: out}
	if r.all, err = listPackages(t); err != nil {
		return false, err
	}
	if r.wanted, err = t.narrow(r.all, patterns); err != nil {
		return false, err
	}
	if r.flags, err = testFlags(t); err != nil {
		return false, err
	}
	for _, s := range t.stages {
		if err := r.runStage(s); err != nil {
			return false, err
		}
	}
	summarize(out, r.tests, time.Since(began), !r.failed, t.hint)
	return !r.failed, nil
}

func testFlags(t tier) ([]string, error) {
	flags := []string{
		"-json", t.tagsFlag(),
		"-count=1",               // Go's cache of results knows neither RAPID_SEED nor the programs that a test starts
		"-vet=off",               // `make lint` runs it
		"-toolexec=env GOGC=400", // the compiler and the linker are a fifth faster with less garbage collection
	}
	if !t.long {
		return append(flags, "-timeout=15m"), nil
	}
	artifacts, err := filepath.Abs(".build/artifacts")
	if err != nil {
		return nil, err
	}
	// wazero's cache depends on its version, which a test program does not know. It would compile the simulator again.
	const wazero = "github.com/tetratelabs/wazero"
	version, err := exec.Command("go", "list", "-m", "-f", "{{.Version}}", wazero).Output()
	if err != nil {
		return nil, fmt.Errorf("find the version of %s: %w", wazero, err)
	}
	flags = append(flags, "-timeout=60m", "-artifacts", "-outputdir="+artifacts,
		"-ldflags=-X="+wazero+"/internal/version.version="+strings.TrimSpace(string(version)))
	return flags, os.MkdirAll(artifacts, 0o755)
}

func (r *runner) runStage(s stage) error {
	batches := slices.DeleteFunc(slices.Clone(s.batches), func(b batch) bool { return len(b.choose(r.wanted)) == 0 })
	if len(batches) == 0 {
		return nil
	}
	began := time.Now()
	fmt.Fprintf(r.out, "== %s\n", s.name)
	for _, b := range batches {
		if err := r.runBatch(b); err != nil {
			return err
		}
	}
	fmt.Fprintf(r.out, "== %s: %.0f s\n", s.name, time.Since(began).Seconds())
	return nil
}

func (r *runner) runBatch(b batch) error {
	cmd := r.command(b)
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	tests := show(events, r.out)
	r.tests = append(r.tests, tests...)
	err = cmd.Wait()
	if errors.As(err, new(*exec.ExitError)) {
		r.failed = true
		return nil
	}
	if len(b.choose(r.wanted)) == len(b.choose(r.all)) {
		r.checkNames(b, tests)
	}
	return err
}

// checkNames fails the run if a test that the batch names has not run: `go test -run` passes if it matches nothing.
func (r *runner) checkNames(b batch, ended []event) {
	for name := range strings.FieldsSeq(b.tests) {
		if !slices.ContainsFunc(ended, func(e event) bool { return e.Test == name && e.Action == "pass" }) {
			fmt.Fprintf(r.out, "FAIL\t%s was skipped or is not in %s; see tests/runner/tiers.go\n", name, b.packages)
			r.failed = true
		}
	}
}

func (r *runner) command(b batch) *exec.Cmd {
	cmd := exec.Command("go", "test", fmt.Sprint("-p=", cmp.Or(b.parallel, 1)))
	cmd.Stderr = os.Stderr
	cmd.Args = append(cmd.Args, r.flags...)
	if b.race {
		cmd.Args, cmd.Env = append(cmd.Args, "-race"), append(os.Environ(), "CGO_ENABLED=1")
	}
	if b.tests != "" {
		cmd.Args = append(cmd.Args, "-run=^("+strings.Join(strings.Fields(b.tests), "|")+")$")
	}
	for _, p := range b.choose(r.wanted) {
		if inner, found := strings.CutPrefix(p+"/", benchModule+"/"); found {
			cmd.Dir, p = benchModule, "./"+inner
		}
		cmd.Args = append(cmd.Args, p)
	}
	return cmd
}
