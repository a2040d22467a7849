package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim"
)

// runOptions are the flags of run.
type runOptions struct {
	seed, seeds          uint64
	unsafe, out, junit   string
	jobs, shrink         int
	timeout              time.Duration
	simulated, keep, all bool
	list, print          bool
	verbose, json        bool

	module *sim.Module // with --sim

	stdout, stderr io.Writer
	mu             sync.Mutex // guards stderr and the fields below
	results        []*scenario.Result
	folders        map[string]bool // that this command has written
}

func newRun() *cobra.Command {
	o := &runOptions{folders: make(map[string]bool)}
	cmd := &cobra.Command{
		Use:   "run [FILE | NAME]...",
		Short: "Run fault-injection scenarios: your own files, or built-in ones",
		Long: `Run each scenario on its own temporary cluster. A scenario is a text file:

  # A deposed leader must not answer reads.
  SET x 1
  old = leader
  isolate $old
  wait until leader != $old
  at leader: SET x 2  -> OK
  at $old:   GET x    -> error CLUSTERDOWN

Afterwards, all faults are healed and all replies are verified as in 'raftkv check'.
--list shows the built-in scenarios, and --print shows one to use as a template. See
docs/reference/scenarios.md for the language. Use - as the file name to read standard input.

With --sim, the same file runs in the simulator, which is deterministic for a given seed.
Logs of failed runs are kept in --out.

Exit codes: 0 passed, 1 a scenario failed, 2 undecided or invalid scenario.`,
		Example: `  raftkv run --list
  raftkv run -v stale-leader                      # show each statement
  raftkv run stale-leader --unsafe stale-reads    # enable a bug and watch it fail
  raftkv run --print figure-8 > my.scenario
  raftkv run --sim --seeds 100 my.scenario        # explore other timings
  raftkv run --shrink raftkv-check/schedule.scenario
  raftkv run --all --junit report.xml`,
		ValidArgsFunction: cobra.FixedCompletions(scenario.BuiltinNames(), cobra.ShellCompDirectiveDefault),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.stdout, o.stderr = cmd.OutOrStdout(), cmd.ErrOrStderr()
			if o.list || o.print {
				o.junit = ""
			}
			replaceJUnit(o.junit, errRunUnfinished) // the process may be killed at any time
			scenarios, err := o.load(cmd, args)
			switch {
			case err != nil:
				replaceJUnit(o.junit, err)
				return err
			case o.list:
				return o.printList(scenarios)
			case o.print:
				for _, s := range scenarios {
					_, err = io.WriteString(o.stdout, sanitize.Lines(s.Text))
				}
				return err
			}
			return o.run(cmd.Context(), scenarios)
		},
	}
	f := cmd.Flags()
	f.BoolVar(&o.list, "list", false, "list the built-in scenarios")
	f.BoolVar(&o.print, "print", false, "print the scenarios instead of running them")
	f.BoolVar(&o.all, "all", false, "run all built-in scenarios")
	f.BoolVar(&o.simulated, "sim", false, "run in the simulator")
	f.Uint64Var(&o.seed, "seed", 0, "first seed (default: the scenario's seed, or 1)")
	f.Uint64Var(&o.seeds, "seeds", 1, "number of seeds to try per scenario; stops at the first failure")
	f.StringVar(&o.unsafe, "unsafe", "", "enable a deliberate bug, as with 'raftkv up --unsafe'")
	f.DurationVar(&o.timeout, "timeout", scenario.DefaultTimeout, "timeout for each statement")
	f.IntVar(&o.jobs, "jobs", 0, "number of parallel runs; 0: one, or one per CPU with --sim")
	f.IntVar(&o.shrink, "shrink", 0, "minimize a failing scenario in at most this many runs")
	f.Lookup("shrink").NoOptDefVal = "60"
	f.StringVar(&o.out, "out", "raftkv-run", "folder for the logs and histories of failed runs")
	f.BoolVar(&o.keep, "keep", false, "keep the logs and histories of passing runs too")
	f.BoolVarP(&o.verbose, "verbose", "v", false, "show each statement and its outcome")
	f.BoolVar(&o.json, "json", false, "print one JSON object for each run")
	f.StringVar(&o.junit, "junit", "", "write the results to this file, as JUnit XML")
	return cmd
}

// load checks the flags, and parses all scenarios before any runs.
func (o *runOptions) load(cmd *cobra.Command, args []string) (scenarios []*scenario.Scenario, err error) {
	const mostSeeds = 1_000_000
	named := args
	if o.all || o.list && len(args) == 0 {
		args = append(scenario.BuiltinNames(), args...)
	}
	switch {
	case len(args) == 0:
		err = errors.New("missing scenario: give a file or a built-in name, such as stale-leader (see --list)")
	case o.seeds < 1 || o.seeds > mostSeeds:
		err = fmt.Errorf("invalid --seeds %d: must be between 1 and %d", o.seeds, mostSeeds)
	case o.timeout <= 0:
		err = fmt.Errorf("invalid --timeout %v: must be positive", o.timeout)
	case o.jobs < 0:
		err = fmt.Errorf("invalid --jobs %d: must not be negative", o.jobs)
	case o.shrink < 0:
		err = fmt.Errorf("invalid --shrink %v: must not be negative", o.shrink)
	case o.unsafe != "":
		err = scenario.CheckRule(o.unsafe)
	}
	if err != nil {
		return nil, misuse{err}
	}
	for _, name := range args {
		s, err := readScenario(name, cmd.InOrStdin())
		if err == nil {
			if s.Unsafe = cmp.Or(o.unsafe, s.Unsafe); cmd.Flags().Changed("seed") {
				s.Seed = o.seed
			}
			if !o.simulated && !o.list && !o.print {
				err = s.CheckReal()
			}
			if o.simulated && !o.list && !o.print {
				err = s.CheckSimulated()
				if err != nil && !slices.Contains(named, name) {
					fmt.Fprintf(cmd.ErrOrStderr(), "%s is not run: it needs real processes\n", name)
					continue
				}
			}
			if s.Recording != nil && (o.unsafe != "" || o.shrink > 0) {
				err = fmt.Errorf("%s: --unsafe and --shrink cannot be used with a playground recording", s.Name)
			}
		}
		if err != nil {
			return nil, verdict{exitUndecided, sanitize.Line(err.Error())}
		}
		scenarios = append(scenarios, s)
	}
	return scenarios, nil
}

// readScenario prefers a file to a built-in scenario of the same name.
func readScenario(name string, in io.Reader) (*scenario.Scenario, error) {
	if name != "-" {
		info, err := os.Stat(name)
		if missing := errors.Is(err, fs.ErrNotExist) || err == nil && info.IsDir(); missing && !strings.ContainsAny(name, "./") {
			return scenario.Builtin(name)
		}
		f, err := descriptor.Open(name)
		if err != nil {
			return nil, fmt.Errorf("cannot read the scenario: %w", err)
		}
		defer f.Close()
		in = f
	}
	text, err := io.ReadAll(io.LimitReader(in, scenario.MaxSize+1))
	if err != nil {
		return nil, err
	}
	return scenario.Parse(name, string(text))
}

func (o *runOptions) printList(scenarios []*scenario.Scenario) error {
	t := tabwriter.NewWriter(o.stdout, 0, 0, 2, ' ', 0)
	if !o.json {
		fmt.Fprintln(t, "SCENARIO\tFAILS WITH --unsafe\tLESSON")
	}
	for _, s := range scenarios {
		if !o.json {
			fmt.Fprintf(t, "%s\t%s\t%s\n", sanitize.Line(s.Name), cmp.Or(s.FailsWith, "-"), sanitize.Line(s.Lesson))
		} else if err := json.NewEncoder(t).Encode(map[string]string{"name": s.Name, "fails_with": s.FailsWith, "lesson": s.Lesson}); err != nil {
			return err
		}
	}
	return t.Flush()
}

func (o *runOptions) run(ctx context.Context, scenarios []*scenario.Scenario) error {
	report := io.Discard
	if o.junit != "" { // before the runs, which would be lost otherwise
		f, err := descriptor.Create(o.junit)
		if err != nil {
			return verdict{exitUndecided, err.Error()}
		}
		defer f.Close()
		report = f
	}
	err := o.runAll(ctx, scenarios)
	if ctx.Err() != nil {
		err = errors.New("interrupted; only the scenario runs that finished are reported")
	}
	err = errors.Join(err, scenario.WriteJUnit(report, o.results, err))
	counts := make(map[history.Result]int)
	for _, r := range o.results {
		counts[r.Verdict]++
	}
	all := humanize.Count(len(o.results), "run")
	switch {
	case counts[history.Violated] > 0:
		if err != nil {
			fmt.Fprintln(o.stderr, "raftkv:", err)
		}
		return verdict{exitFailure, fmt.Sprintf("%d of %s failed", counts[history.Violated], all)}
	case err != nil:
		return verdict{exitUndecided, err.Error()}
	case counts[history.Undecided] > 0:
		return verdict{exitUndecided, fmt.Sprintf("%d of %s ended without a verdict", counts[history.Undecided], all)}
	case len(o.results) > 1 && !o.json:
		fmt.Fprintln(o.stdout, "all", all, "passed")
	}
	return nil
}

func (o *runOptions) runAll(ctx context.Context, scenarios []*scenario.Scenario) (err error) {
	jobs := 1
	if o.simulated {
		if o.module, err = loadSimulator(ctx, o.stderr); err != nil {
			return err
		}
		defer o.module.Close()
		jobs = runtime.GOMAXPROCS(0)
	}
	o.jobs = cmp.Or(o.jobs, jobs)
	runs, ctx := errgroup.WithContext(ctx)
	runs.SetLimit(o.jobs)
	output := &orderedOutput{out: o.stdout}
	for _, first := range scenarios {
		if r := first.Recording; r != nil && r.Build != o.module.Build() {
			o.mu.Lock()
			fmt.Fprintf(o.stderr, "raftkv: %s was recorded with build %s, but this is %s: the run may differ\n",
				sanitize.Line(first.Name), r.Build, o.module.Build())
			o.mu.Unlock()
		}
		ended, end := context.WithCancel(ctx) // cancelled by a run that does not pass
		defer end()
		var once sync.Once
		for n := uint64(0); n < o.seeds && ended.Err() == nil; n++ {
			s := *first
			s.Seed += n
			out := output.open()
			runs.Go(func() (err error) {
				defer func() { err = cmp.Or(err, out.Close()) }()
				if ended.Err() != nil {
					return nil
				}
				r, err := o.runOnce(ctx, &s, true)
				if err != nil {
					return err
				}
				if r.Verdict != history.Correct {
					end()
				}
				err = o.report(out, &s, r, "")
				if err == nil && r.Verdict == history.Violated && o.shrink > 0 {
					once.Do(func() { err = o.reduce(ctx, out, &s, r.Result) })
				}
				return err
			})
		}
	}
	return runs.Wait()
}

// finishedRun is a result with its files, which save copies and close deletes.
type finishedRun struct {
	*scenario.Result
	save  func(dir string) error
	close func()
	shown bool // its statements have been printed
}

func (o *runOptions) runOnce(ctx context.Context, s *scenario.Scenario, show bool) (*finishedRun, error) {
	if o.simulated {
		r, err := o.module.RunScenario(ctx, s, o.timeout)
		if err != nil {
			return nil, err
		}
		return &finishedRun{Result: r.Result, save: r.Save, close: func() {}}, nil
	}
	opts := scenario.Options{Timeout: o.timeout}
	if show = show && o.verbose && !o.json && o.jobs == 1; show {
		opts.OnEvent = func(e scenario.Event) { fmt.Fprintln(o.stdout, e) }
	}
	r, err := runOnProcesses(ctx, s, opts, o.stderr)
	if err == nil {
		r.shown = show
	}
	return r, err
}

// report prints a run, and keeps its files if they are needed. A suffix marks a reduced scenario.
func (o *runOptions) report(out io.Writer, s *scenario.Scenario, r *finishedRun, suffix string) (err error) {
	defer r.close()
	o.mu.Lock()
	defer o.mu.Unlock()
	if suffix == "" {
		o.results = append(o.results, r.Result)
	}
	if o.keep || r.Verdict != history.Correct {
		dir := o.folder(s, suffix)
		if err = errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700), r.save(dir)); err == nil { // old logs would mix with these
			r.Dir = dir
		}
	}
	if suffix != "" && err == nil {
		r.Name = filepath.Join(r.Dir, "reduced"+scenario.Extension)
		err = os.WriteFile(r.Name, []byte(s.Text), 0o600)
	}
	if o.json {
		return errors.Join(err, json.NewEncoder(out).Encode(r.Result))
	}
	for i := 0; i < len(r.Steps) && o.verbose && !r.shown; i++ {
		fmt.Fprintln(out, r.Steps[i])
	}
	fmt.Fprintln(out, r.Summary())
	for _, text := range r.Warnings {
		fmt.Fprintln(out, "  warning:", sanitize.Line(text))
	}
	if r.Verdict != history.Correct {
		for line := range strings.Lines(r.Explanation()) {
			fmt.Fprint(out, "  ", line)
		}
		fmt.Fprintln(out, "  reproduce:", sanitize.Line(o.repeatCommand(r.Result)))
	}
	if r.Dir != "" {
		fmt.Fprintln(out, "  logs:     ", sanitize.Line(logfilterProgram()+" --why "+localcluster.ShellQuote(r.Dir)))
	}
	if r.Verdict == history.Correct {
		r.Steps, r.Faults = nil, nil // a million seeds must fit into memory
	}
	return err
}

// folder returns where the files of a run go. Scenarios of the same name get different ones.
func (o *runOptions) folder(s *scenario.Scenario, suffix string) string {
	if o.simulated { // it must not replace the logs of a real failure
		suffix = "-sim" + suffix
	}
	name := fmt.Sprintf("%s-seed-%d%s", strings.TrimSuffix(filepath.Base(s.Name), scenario.Extension), s.Seed, suffix)
	dir := filepath.Join(o.out, strings.TrimLeft(name, "-."))
	for n, base := 2, dir; o.folders[dir]; n++ {
		dir = fmt.Sprint(base, "-", n)
	}
	o.folders[dir] = true
	return dir
}

func (o *runOptions) repeatCommand(r *scenario.Result) string {
	line := fmt.Sprintf("%s run %s --seed %d", program(), localcluster.ShellQuote(r.Name), r.Seed)
	if o.simulated {
		line += " --sim"
	}
	if o.unsafe != "" {
		line += " --unsafe " + o.unsafe
	}
	if o.timeout != scenario.DefaultTimeout {
		line += fmt.Sprint(" --timeout ", o.timeout)
	}
	return line
}

// reduce shrinks a scenario that has failed, and reports the smallest one.
func (o *runOptions) reduce(ctx context.Context, out io.Writer, s *scenario.Scenario, failed *scenario.Result) error {
	say := func(format string, args ...any) {
		o.mu.Lock()
		defer o.mu.Unlock()
		fmt.Fprintf(o.stderr, format+"\n", args...)
	}
	say("reducing %s in up to %d runs; Ctrl-C shows the result so far", humanize.Count(len(s.Statements), "statement"), o.shrink)
	nothing := &finishedRun{close: func() {}}
	last, best, smallest := nothing, nothing, s
	var trouble error
	scenario.Shrink(s, failed, o.shrink, func(candidate *scenario.Scenario) (*scenario.Result, error) {
		last.close()
		if last, trouble = o.runOnce(ctx, candidate, false); trouble != nil {
			last = nothing
		}
		return last.Result, cmp.Or(trouble, ctx.Err())
	}, func(candidate *scenario.Scenario, _ *scenario.Result) {
		best.close()
		last, best, smallest = nothing, last, candidate
		say("  still fails with %s", humanize.Count(len(candidate.Statements), "statement"))
	})
	last.close()
	if best == nothing {
		say("no smaller scenario failed in the same way")
		return trouble
	}
	err := o.report(out, smallest, best, "-reduced")
	if !o.json {
		fmt.Fprint(out, "\n", sanitize.Lines(smallest.Text))
	}
	return errors.Join(trouble, err)
}
