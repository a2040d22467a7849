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
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// runner is one call of a tier.
type runner struct {
	tier     tier
	shard    string   // "I/N", or empty for all batches
	patterns []string // of packages that run even if they have finished before; empty for all that have not
	out      io.Writer
	signals  <-chan os.Signal

	flags       []string // of every `go test`
	records     *records
	interrupted atomic.Bool
}

// run reports whether all chosen tests have passed, and no other test has failed on this commit. It continues after a failed test,
// so that one run shows all failures.
func (r *runner) run() (passed bool, err error) {
	all, err := listPackages(r.tier)
	if err != nil {
		return false, err
	}
	batches, wanted, err := r.choose(all)
	if err != nil {
		return false, err
	}
	if r.flags, err = testFlags(r.tier); err != nil {
		return false, err
	}
	r.records = openRecords(r.tier, r.out)
	if len(r.patterns) == 0 {
		if err := r.records.load(); err != nil {
			return false, err
		}
	}
	for _, b := range batches {
		packages := b.choose(wanted)
		if len(packages) == 0 || r.interrupted.Load() {
			continue
		}
		if err := r.runBatch(b, r.records.unfinished(b, packages)); err != nil {
			return false, err
		}
	}
	finished := !slices.ContainsFunc(batches, func(b batch) bool { return len(r.records.unfinished(b, b.choose(wanted))) > 0 })
	if err := r.records.load(); err != nil { // other shards may have run meanwhile
		return false, err
	}
	v := judge(r.tier, all, r.records)
	v.print(r.out, finished)
	return finished && len(v.failed) == 0, nil
}

// choose returns the batches of the shard, and the packages that the user has asked for.
func (r *runner) choose(all []string) (batches []batch, packages []string, err error) {
	if r.shard != "" && len(r.patterns) > 0 {
		return nil, nil, errors.New("choose either a SHARD or PACKAGES")
	}
	if batches, err = shardOf(r.tier.batches, cmp.Or(r.shard, "1/1")); err != nil {
		return nil, nil, err
	}
	packages, err = r.tier.narrow(all, r.patterns)
	return batches, packages, err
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

func (r *runner) runBatch(b batch, packages []string) error {
	if len(packages) == 0 {
		fmt.Fprintf(r.out, "== %s: finished earlier on this commit\n", b.name)
		return nil
	}
	fmt.Fprintf(r.out, "== %s\n", b.name)
	log, err := r.records.openLog(b)
	if err != nil {
		return err
	}
	defer log.Close()
	began, cmd := time.Now(), r.command(b, packages)
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	stop := r.forwardSignals(cmd.Process.Pid)
	var recordErr error
	failed := false
	show(events, io.MultiWriter(r.out, log), func(result result) {
		if !r.interrupted.Load() { // tests that the signal has ended have not failed
			failed = failed || len(result.Failed) > 0
			recordErr = errors.Join(recordErr, r.records.add(b, result))
		}
	})
	err = cmd.Wait()
	stop()
	call := result{Seconds: time.Since(began).Seconds()}
	if err != nil && !failed && !r.interrupted.Load() {
		call.Failed = []string{"go test: " + err.Error()}
	}
	fmt.Fprintf(r.out, "== %s: %.0f s\n", b.name, call.Seconds)
	return errors.Join(recordErr, r.records.add(b, call))
}

// forwardSignals passes signals on to a process group until stop is called. The tests have a group of their own, so that the runner
// knows of an interruption before they die from it.
func (r *runner) forwardSignals(group int) (stop func()) {
	var forwarder sync.WaitGroup
	done := make(chan struct{})
	forwarder.Go(func() {
		for {
			select {
			case s := <-r.signals:
				r.interrupted.Store(true)
				syscall.Kill(-group, s.(syscall.Signal))
			case <-done:
				return
			}
		}
	})
	return func() {
		close(done)
		forwarder.Wait()
	}
}

func (r *runner) command(b batch, packages []string) *exec.Cmd {
	cmd := exec.Command("go", "test", fmt.Sprint("-p=", cmp.Or(b.parallel, 1)))
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Setpgid: true}
	cmd.Args = append(cmd.Args, r.flags...)
	if b.race {
		cmd.Args, cmd.Env = append(cmd.Args, "-race"), append(os.Environ(), "CGO_ENABLED=1")
	}
	for flag, names := range map[string]string{"-run": b.tests, "-skip": b.skip} {
		if names != "" {
			cmd.Args = append(cmd.Args, flag+"=^("+strings.Join(strings.Fields(names), "|")+")$")
		}
	}
	for _, p := range packages {
		if inner, found := strings.CutPrefix(p+"/", benchModule+"/"); found {
			cmd.Dir, p = benchModule, "./"+inner
		}
		cmd.Args = append(cmd.Args, p)
	}
	return cmd
}
