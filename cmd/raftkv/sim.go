package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim"
	"raftkv/kv/verify/sim/trial"
)

// simOptions are the flags of sim.
type simOptions struct {
	seed, seeds  uint64
	length       time.Duration
	unsafe, out  string
	jobs, shrink int
	trace, json  bool
	workloads    []string
	focus        trial.Focus

	reached map[string]int // by all seeds
}

func newSim() *cobra.Command {
	o := &simOptions{reached: make(map[string]int)}
	cmd := &cobra.Command{
		Use:   "sim",
		Short: "Check clusters under faults in a deterministic simulator",
		Long: `Run whole nodes on a simulated clock, network and disks, with the workloads and the checker of
'raftkv check'. A seed decides the cluster's size, the workloads, the faults and all timing. With
the same build it gives the same history and logs, whose hash is printed as 'history'.

The search stops at the first seed that fails, and reduces it to the faults and clients that are
needed. Logs, history and schedule.scenario of that run, or of a single seed, are kept in --out.
'raftkv run --sim' repeats such a scenario exactly.

Exit codes: 0 passed, 1 violation found, 2 undecided. A search of 100 or more seeds with all faults
and workloads is also undecided if it misses one of the rare states that it counts.`,
		Example: `  raftkv sim --seeds 100                  # search
  raftkv sim --seed 7 --trace             # one seed, with every message in its logs
  raftkv sim --seeds 20 --unsafe no-fsync # see a planted bug found and reduced
  raftkv sim --seeds 20 --workloads jobs --faults kill,move-slot
  raftkv run --sim raftkv-sim/seed-7-reduced/schedule.scenario`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.complete(); err != nil {
				return misuse{err}
			}
			return o.run(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	f := cmd.Flags()
	f.Uint64Var(&o.seed, "seed", 1, "the first seed")
	f.Uint64Var(&o.seeds, "seeds", 1, "number of seeds to run")
	f.DurationVar(&o.length, "for", defaultSimLength, "test duration, in virtual time")
	f.StringVar(&o.unsafe, "unsafe", "", "plant a bug: "+strings.Join(trial.Bugs(), ", "))
	f.StringSliceVar(&o.workloads, "workloads", nil, "choose only among these workloads of 'raftkv check'")
	f.StringSliceVar(&o.focus.Faults, "faults", nil, "choose only among these kinds of faults: "+strings.Join(trial.Kinds(), ", "))
	f.BoolVar(&o.trace, "trace", false, "have the nodes trace all messages and entries; this changes the run")
	f.IntVar(&o.jobs, "jobs", 0, "number of parallel runs; 0: one per CPU")
	f.IntVar(&o.shrink, "shrink", 60, "minimize a failure in at most this many runs; 0: do not minimize")
	f.StringVar(&o.out, "out", "raftkv-sim", "folder for logs and histories")
	f.BoolVar(&o.json, "json", false, "print one JSON object for each run")
	return cmd
}

// complete validates the options.
func (o *simOptions) complete() (err error) {
	if o.focus.Workloads, err = check.ParseWorkloads(o.workloads); err != nil {
		return err
	}
	if err := o.focus.Check(); err != nil {
		return err
	}
	switch {
	case o.seeds == 0:
		return errors.New("invalid --seeds 0: must be at least 1")
	case o.length <= 0 || o.length > trial.MaxLength:
		return fmt.Errorf("invalid --for %v: must be positive and at most %v", o.length, trial.MaxLength)
	case o.jobs < 0:
		return fmt.Errorf("invalid --jobs %d: must not be negative", o.jobs)
	case o.shrink < 0:
		return fmt.Errorf("invalid --shrink %v: must not be negative", o.shrink)
	}
	first := o.trial(0)
	return first.Check()
}

func (o *simOptions) trial(number uint64) trial.Trial {
	t := trial.Plan(o.seed+number, o.length, o.focus)
	t.Unsafe, t.Trace = o.unsafe, o.trace
	return t
}

// plansNoFault reports whether all seeds would run without a fault. It returns false if it is interrupted.
func (o *simOptions) plansNoFault(ctx context.Context) bool {
	for number := range o.seeds {
		if len(o.trial(number).Faults) > 0 || ctx.Err() != nil {
			return false
		}
	}
	return true
}

func (o *simOptions) run(ctx context.Context, stdout, stderr io.Writer) error {
	if len(o.focus.Faults) > 0 && o.plansNoFault(ctx) {
		return verdict{exitUndecided, "no seed schedules any of --faults: raise --for or --seeds, or choose other --workloads"}
	}
	module, err := loadSimulator(ctx, stderr)
	if err != nil {
		return err
	}
	defer module.Close()
	failed, undecided, err := o.search(ctx, module, stdout)
	missed := o.printReached(stdout, failed == nil && o.seeds > 1 && !o.json)
	switch {
	case failed != nil:
		return errors.Join(o.explain(ctx, module, failed, stdout, stderr), verdict{exitFailure, "FAIL: violations found"})
	case ctx.Err() != nil:
		return verdict{exitUndecided, "interrupted; the seeds that are not shown have no verdict"}
	case err == nil && undecided:
		return verdict{exitUndecided, "some seeds have no verdict"}
	case err == nil && missed && o.whole():
		return verdict{exitUndecided, "the search never reached some rare states, so it says nothing about them"}
	}
	return err
}

// A search of all faults and workloads reaches each rare state within this many seeds of the default length.
const (
	defaultSimLength = 30 * time.Second
	wholeSearch      = 100
)

func (o *simOptions) whole() bool {
	return o.seeds >= wholeSearch && o.length >= defaultSimLength && o.workloads == nil && o.focus.Faults == nil
}

// printReached reports whether a rare state was never reached.
func (o *simOptions) printReached(stdout io.Writer, show bool) (missed bool) {
	if !show {
		stdout = io.Discard
	}
	fmt.Fprintln(stdout, "\nRare states reached:")
	for _, state := range probe.States {
		fmt.Fprintf(stdout, "%8d  %s\n", o.reached[string(state)], state)
		missed = missed || o.reached[string(state)] == 0
	}
	return missed
}

func loadSimulator(ctx context.Context, stderr io.Writer) (*sim.Module, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	path, err := sim.FindModule(self)
	if err != nil {
		return nil, err
	}
	slow := time.AfterFunc(3*time.Second, func() { fmt.Fprintln(stderr, "loading the simulator (about 30 s on first use)") })
	defer slow.Stop()
	module, err := sim.Load(ctx, path)
	if err != nil && ctx.Err() != nil {
		return nil, verdict{exitUndecided, "interrupted before the first run"}
	}
	return module, err
}

// search runs the seeds until one fails. Seeds under way still finish, so the lowest one that fails is returned.
func (o *simOptions) search(ctx context.Context, module *sim.Module, stdout io.Writer) (failed *sim.Result, undecided bool, err error) {
	var mu sync.Mutex // guards the results and stdout
	runs, ctx := errgroup.WithContext(ctx)
	runs.SetLimit(cmp.Or(o.jobs, runtime.GOMAXPROCS(0)))
	over := func() bool {
		mu.Lock()
		defer mu.Unlock()
		return failed != nil || ctx.Err() != nil
	}
	for number := uint64(0); number < o.seeds && !over(); number++ {
		runs.Go(func() error {
			if over() {
				return nil
			}
			r, err := module.Run(ctx, o.trial(number))
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			for state, n := range r.Reached {
				o.reached[state] += n
			}
			undecided = undecided || r.Verdict == history.Undecided
			if r.Verdict == history.Violated && (failed == nil || r.Trial.Seed < failed.Trial.Seed) {
				failed = r
			}
			return o.print(stdout, r, o.seeds == 1 || r.Verdict != history.Correct, false)
		})
	}
	err = runs.Wait()
	return failed, undecided, err
}

// explain reduces a failure, and prints the events that led to it.
func (o *simOptions) explain(ctx context.Context, module *sim.Module, failed *sim.Result, stdout, stderr io.Writer) error {
	smallest := failed
	if o.shrink > 0 {
		fmt.Fprintf(stderr, "reducing seed %d, in up to %d runs; Ctrl-C shows the result so far\n", failed.Trial.Seed, o.shrink)
		smallest = module.Shrink(ctx, failed, o.shrink, func(r *sim.Result) { fmt.Fprintln(stderr, "  still fails with", trialSize(r)) })
	}
	reduced := smallest != failed
	if reduced {
		if err := o.print(stdout, smallest, true, true); err != nil {
			return err
		}
	}
	if o.json {
		return nil
	}
	fmt.Fprintf(stdout, "\nWorkloads: %v\n", smallest.Trial.Workloads)
	for _, f := range smallest.Faults {
		if f.Error == "" {
			fmt.Fprintf(stdout, "  at %6.3f s, for %.3f s: %s\n", f.At, f.For, f.Fault)
		}
	}
	for _, p := range smallest.Problems[:min(len(smallest.Problems), 3)] {
		fmt.Fprintln(stdout, "  VIOLATED", strings.Join(p.Describe(), "\n  "))
	}
	dir := o.folder(smallest, reduced)
	_, err := fmt.Fprintf(stdout, "Reproduce: %s run --sim %s\nLogs:      logfilter %s\n",
		program(), localcluster.ShellQuote(filepath.Join(dir, scenario.ScheduleFile)), localcluster.ShellQuote(dir))
	return err
}

func (o *simOptions) folder(r *sim.Result, reduced bool) string {
	name := fmt.Sprint("seed-", r.Trial.Seed)
	if reduced {
		name += "-reduced"
	}
	return filepath.Join(o.out, name)
}

// print prints a run's line, and keeps its files if asked to.
func (o *simOptions) print(stdout io.Writer, r *sim.Result, keep, reduced bool) error {
	dir := ""
	if keep {
		dir = o.folder(r, reduced)
		if err := errors.Join(os.RemoveAll(dir), r.Save(dir)); err != nil { // logs of an earlier run would mix with these
			return err
		}
	}
	if o.json {
		return json.NewEncoder(stdout).Encode(struct {
			*sim.Result
			Reduced bool   `json:"reduced,omitempty"`
			Dir     string `json:"dir,omitempty"`
		}{r, reduced, dir})
	}
	line := fmt.Sprintf("seed %-4d %-9s history %s  %s", r.Trial.Seed, r.Verdict, r.Hash, trialSize(r))
	if r.Survivors.Replies > 0 {
		line += "; " + r.Survivors.String()
	}
	if keep {
		line += "  in " + dir
	}
	_, err := fmt.Fprintln(stdout, strings.Join(append([]string{line}, r.Undecided...), "\n  undecided: "))
	return err
}

func trialSize(r *sim.Result) string {
	t := &r.Trial
	return fmt.Sprintf("nodes %d, groups %d, faults %d, workloads %d, operations %d, %.0f s",
		t.Nodes, t.Groups, len(t.Faults), len(t.Workloads), r.Operations, r.Virtual)
}
