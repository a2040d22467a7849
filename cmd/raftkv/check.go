package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/kv"
	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/timing"
	"raftkv/kv/ui/controls"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim/trial"
	"raftkv/kv/wire"
)

// Exit codes of check beside 0, when nothing is wrong. That it could not judge is
// told like misuse: there is no verdict.
const exitUndecided = exitMisuse

// verdict is a result other than correct, as an error with an exit code.
type verdict struct {
	code int
	text string
}

func (v verdict) Error() string { return v.text }

// checkOptions are the flags of check.
type checkOptions struct {
	admin
	config  check.Config
	faults  []string
	works   []string
	history string
	quiet   bool
	leaders bool // are read alone
	page    string

	shape     trial.Cluster // of the cluster that is checked
	scenario  string        // the file with the schedule of a run that has failed
	unwritten error         // why --report or --out lacks a file
}

func newCheck() *cobra.Command {
	var o checkOptions
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Break a running cluster and prove that it stays correct",
		Long: `Start clients that use a few keys of a running cluster, inject faults, heal them, and judge
every answer: whether one order of all operations explains it (linearizability, by Porcupine),
whether transactions are strictly serializable, whether a command ran twice or a write got lost,
whether replicas are equal, whether the cluster answers again soon, and whether a node of
'raftkv up' has died without a fault.

Faults need a cluster of 'raftkv up'. Those of links, disks and clocks also work with --addr, if
the nodes run with --enable-faults.

Ctrl-C stops the clients, heals the faults and judges the answers until then; a second Ctrl-C
stops the judging. The exit code is the verdict: 0 if nothing is wrong, 1 if something is, 2 if
the command could not judge.

The history is a file with one operation a line, as JSON; docs/checking.md describes it.
--history judges such a file again.`,
		Example: `  raftkv check                                    # 30 s of all faults
  raftkv check --faults kill,pause --for 5m --seed 7
  raftkv check --faults 'pause LEADER'            # that alone, again and again
  raftkv check --faults 'split n1,n2 n3; kill'    # a line with commas, and a class
  raftkv check --faults 'snapshot-storm every 200ms + kill LEADER'
  raftkv check --workloads counter,session --faults kill --migrations
  raftkv check --workload jobs                    # producers and workers
  raftkv check --workloads optimistic,order,disconnect
  raftkv check --workloads list-append,bank,rename  # transactions across groups
  raftkv check --faults none --addr 127.0.0.1:8001
  raftkv check --report run.html                  # and watch it afterwards
  raftkv check --history raftkv-check/history.jsonl`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			begun := time.Now()
			report, err := o.run(cmd)
			if err != nil {
				return err
			}
			if err := o.print(cmd, report, func(out io.Writer) error { return o.tell(out, report, begun) }); err != nil {
				return err
			}
			switch report.Result {
			case history.Violated:
				return verdict{exitFailure, "the cluster broke its promises"}
			case history.Undecided:
				return verdict{exitUndecided, "there is no verdict"}
			}
			if o.unwritten != nil {
				return verdict{exitUndecided, "nothing was violated, but the results were not saved: " + o.unwritten.Error()}
			}
			return nil
		},
	}
	o.add(cmd.Flags())
	f := cmd.Flags()
	f.DurationVar(&o.config.For, "for", 30*time.Second, "how long clients work and faults come")
	f.StringArrayVar(&o.faults, "faults", []string{"all"}, "classes of faults: "+check.ClassNames()+"; all or none; or lines of 'raftkv fault', in which LEADER and NODE stand for nodes. Several are separated by commas, or by semicolons if a line holds commas; the flag may be repeated. Lines joined by ' + ' come together")
	f.StringSliceVar(&o.works, "workloads", []string{"all"}, "what clients do: "+check.WorkloadNames()+"; or all")
	f.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "workload" { // as people write it for one
			name = "workloads"
		}
		return pflag.NormalizedName(name)
	})
	f.BoolVar(&o.config.Moves, "migrations", false, "also move the slots of the keys in use between groups all the time")
	f.Uint64Var(&o.config.Seed, "seed", 0, "seed for the faults and the clients' operations; 0: a new one each time")
	f.IntVar(&o.config.Clients, "clients", 10, "how many clients work at the same time")
	f.IntVar(&o.config.Keys, "keys", 3, "how many sets of keys the clients share")
	f.DurationVar(&o.config.Window, "window", 10*time.Second, "how long clients use the same keys before these are judged")
	f.DurationVar(&o.config.Within, "within", 30*time.Second, "how soon the cluster must answer again after all faults are healed")
	f.DurationVar(&o.config.Patience, "patience", time.Minute, "how long to search for an order of the operations on a set of keys")
	f.StringVar(&o.config.Out, "out", "raftkv-check", "folder for the history, the report and violations")
	f.StringVar(&o.page, "report", "", "write a recording of the run to this HTML file")
	f.StringVar(&o.history, "history", "", "judge the history in this file, without a cluster")
	f.DurationVar(&o.config.Gap, "gap", 800*time.Millisecond, "mean time between two faults")
	f.DurationVar(&o.config.Think, "think", 2*time.Millisecond, "mean pause of a client between two operations")
	f.BoolVar(&o.leaders, "leader-reads", false, "read only from leaders; same as --workloads without follower")
	f.BoolVar(&o.config.StopEarly, "stop-early", false, "stop at the first violation")
	f.BoolVar(&o.quiet, "quiet", false, "no progress")
	return cmd
}

// tell prints the report, and how to see in the logs what went wrong if they are here.
func (o *checkOptions) tell(out io.Writer, report *check.Report, begun time.Time) error {
	if err := printReport(out, report); err != nil {
		return err
	}
	if o.scenario != "" {
		fmt.Fprintf(out, "the schedule, as a scenario: repeat and reduce it with `%s run --shrink %s`; --sim repeats exactly\n",
			program(), localcluster.ShellQuote(o.scenario))
	}
	if o.history == "" && o.addr == "" && (len(report.Faults) > 0 || report.Result != history.Correct) && o.local.begun() {
		fmt.Fprintf(out, "to see what the faults did: `%s`\n", o.local.why(begun))
	}
	if report.Result != history.Correct {
		return nil // the command's error is the verdict
	}
	_, err := fmt.Fprintln(out, "PASS: no violations found")
	return err
}

func (o *checkOptions) run(cmd *cobra.Command) (*check.Report, error) {
	if o.history != "" {
		if err := refuseIgnored(cmd.Flags(), "history", "report", "faults"); err != nil {
			return nil, err
		}
		report, err := judgeFile(cmd.Context(), o.history, o.config.Patience)
		if err != nil {
			return nil, verdict{exitUndecided, err.Error()}
		}
		return report, nil
	}
	c := &o.config
	var err error
	if c.Classes, err = check.ParseClasses(o.faults); err != nil {
		return nil, misuse{err}
	}
	if c.Workloads, err = check.ParseWorkloads(o.works); err != nil {
		return nil, misuse{err}
	}
	c.Named, c.StrictWorkloads, c.StrictMoves = check.NamedClasses(o.faults), !slices.Contains(o.works, "all"), c.Moves
	if o.leaders {
		c.Workloads = slices.DeleteFunc(c.Workloads, func(w check.Workload) bool { return w == check.Followers })
		if len(c.Workloads) == 0 {
			return nil, misuse{errors.New("--leader-reads cannot be combined with --workloads follower")}
		}
	}
	if c.Seed == 0 {
		c.Seed = 1 + rand.Uint64N(1_000_000)
	}
	if c.Web, err = o.web(); err != nil {
		return nil, err
	}
	c.Password = c.Web.Passwords.Newest()
	if err := o.find(cmd.Context()); err != nil {
		return nil, verdict{exitUndecided, err.Error()}
	}
	if !o.quiet {
		fmt.Fprintf(cmd.ErrOrStderr(), "checking %s for %v, seed %d, faults: %s\n", humanize.Count(len(c.Redis), "node"), c.For, c.Seed,
			faultsText(c.Classes))
		c.Progress = func(p check.Progress) { printCheckProgress(cmd.ErrOrStderr(), p) }
	}
	finish, err := o.record(cmd)
	if err != nil {
		return nil, verdict{exitUndecided, err.Error()}
	}
	hurry, end := secondInterrupt(cmd.Context())
	defer end()
	c.Hurry = hurry
	report, err := check.Run(cmd.Context(), *c)
	failed := finish()
	o.unwritten = errors.Join(err, failed)
	if failed != nil {
		o.progress(cmd, "the run could not be written: %v", failed)
	}
	if report == nil {
		return nil, verdict{exitUndecided, err.Error()}
	}
	if err != nil { // what was found counts all the same
		fmt.Fprintf(cmd.ErrOrStderr(), "the report could not be written: %v\n", err)
	}
	if err := o.writeScenario(report); err != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "the schedule could not be written: %v\n", err)
	}
	return report, nil
}

// writeScenario leaves the schedule of a run that has failed in its folder, and removes that of an earlier run.
func (o *checkOptions) writeScenario(report *check.Report) error {
	file := filepath.Join(o.config.Out, scenario.ScheduleFile)
	if report.Result != history.Violated {
		return os.RemoveAll(file)
	}
	err := os.WriteFile(file, []byte(scenario.FromCheck(o.shape, o.config, report)), 0o600)
	if err == nil {
		o.scenario = file
	}
	return err
}

// record begins to record the run for --report, and returns what writes it.
func (o *checkOptions) record(cmd *cobra.Command) (finish func() error, err error) {
	if o.page == "" {
		return func() error { return nil }, nil
	}
	c, err := o.cluster(cmd)
	if err != nil {
		return nil, err
	}
	on := controls.New(controls.Options{Cluster: c})
	write := recordRun(context.WithoutCancel(cmd.Context()), on, o.page) // Ctrl-C ends the work, not the report
	return func() error {
		defer on.Close()
		err := write()
		if err == nil {
			o.progress(cmd, "the run is in %s; open it in any browser", o.page)
		}
		return err
	}, nil
}

// find fills in where the cluster is, and how to break it.
func (o *checkOptions) find(ctx context.Context) error {
	var status wire.Status
	if _, err := o.fetch(ctx, "/v1/status", &status); err != nil {
		return err
	}
	c := &o.config
	o.shape = trial.Cluster{Nodes: len(status.Nodes), Groups: max(len(status.Groups)-1, 1), Copies: status.Copies}
	for _, n := range status.Nodes {
		c.Redis, c.HTTP = append(c.Redis, n.Redis), append(c.HTTP, n.HTTP)
		o.shape.Unsafe = cmp.Or(n.Unsafe, o.shape.Unsafe)
	}
	if err := o.mayEnter(status.Nodes); err != nil {
		return err // else the cluster would look as if it lost every write
	}
	var local *localcluster.Cluster
	if o.addr == "" {
		var err error
		if local, err = o.local.open(c.Password); err != nil {
			return err
		}
		if _, err = local.Nodes(); errors.Is(err, localcluster.ErrNoCluster) {
			local = nil
		} else if err != nil {
			return err
		}
	}
	if c.Breaker = check.NewBreaker(local, c.HTTP, c.Password, c.Web); len(c.Classes) == 0 {
		return nil
	}
	if err := c.KeepPossible(ctx); err != nil {
		return err
	}
	if err := c.Breaker.Enabled(ctx); err != nil {
		return fmt.Errorf("faults cannot be injected; use --faults none, or other nodes: %w", err)
	}
	return nil
}

// secondInterrupt returns a channel that is closed when somebody interrupts the program
// although ctx, which the first time ends, is over. end frees what that takes.
func secondInterrupt(ctx context.Context) (again <-chan struct{}, end func()) {
	interrupted := make(chan struct{})
	return interrupted, timing.Background(context.Background(), func(waiting context.Context) {
		select {
		case <-ctx.Done():
		case <-waiting.Done():
			return
		}
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
		defer signal.Stop(signals)
		select {
		case <-signals:
			close(interrupted)
		case <-waiting.Done():
		}
	})
}

func judgeFile(ctx context.Context, path string, patience time.Duration) (*check.Report, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	ops, err := history.Read(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return check.Rejudge(ctx, ops, patience), nil
}

// mayEnter returns why nodes refuse the password, or that there is none.
func (o *checkOptions) mayEnter(nodes []wire.NodeStatus) error {
	for _, n := range nodes {
		if n.State != wire.NodeUp {
			continue
		}
		c, err := o.config.Web.Redis(o.config.Password).Dial(n.Redis)
		if err != nil {
			return err
		}
		defer c.Close()
		reply, err := c.Do(time.Second, []string{"PING"})
		if said := kv.ReplyError(reply.Str); err == nil && reply.Kind == kv.Error && (said.Code() == "NOAUTH" || said.Code() == "WRONGPASS") {
			return said
		}
		return nil // a node that hangs is no reason not to look
	}
	return nil
}

func faultsText(classes []check.Class) string {
	if len(classes) == 0 {
		return "none"
	}
	words := make([]string, len(classes))
	for i, c := range classes {
		words[i] = string(c)
	}
	return strings.Join(words, ", ")
}

func printCheckProgress(out io.Writer, p check.Progress) {
	now := "none active"
	if p.Fault != "" {
		now = p.Fault
	}
	problem := ""
	if p.Problem > 0 {
		problem = fmt.Sprintf("  WRONG %d", p.Problem)
	}
	if p.Judging > 0 {
		fmt.Fprintf(out, "%4.0fs  judging for %.0f s, %s done%s; Ctrl-C ends it\n", p.Elapsed.Seconds(), p.Judging.Seconds(),
			humanize.Count(p.Windows, "window"), problem)
		return
	}
	fmt.Fprintf(out, "%4.0fs  %7d answers  %4d unknown  %5d refused  %10s%s  %s\n", p.Elapsed.Seconds(), p.Known, p.Unknown, p.Refused,
		humanize.Count(p.Faults, "fault"), problem, now)
}

// words for results, as the table has them.
var resultWords = map[history.Result]string{history.Correct: "ok", history.Violated: "VIOLATED", history.Undecided: "undecided"}

func printReport(out io.Writer, r *check.Report) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "CHECK\tRESULT\tDETAIL")
	for _, c := range r.Checks {
		result, detail := resultWords[c.Result], c.Detail
		if c.Untested {
			result, detail = "skipped", "no operations of this kind"
		}
		fmt.Fprintf(t, "%s\t%s\t%s\n", c.Name, result, detail)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	printInjected(out, r)
	for _, note := range r.Notes {
		fmt.Fprintln(out, note)
	}
	for _, p := range r.Problems {
		fmt.Fprintf(out, "\n%s\n", strings.Join(p.Describe(), "\n"))
		for _, file := range []string{p.File, p.Picture} {
			if file != "" {
				fmt.Fprintln(out, "  see", file)
			}
		}
	}
	if r.History != "" {
		fmt.Fprintf(out, "\nhistory: %s; judge it again with `%s check --history %s`\n", r.History, program(), r.History)
	}
	return nil
}

// printInjected tells how often each fault came.
func printInjected(out io.Writer, r *check.Report) {
	if r.Took == 0 {
		return
	}
	counts := make(map[string]int)
	failed := ""
	for _, f := range r.Faults {
		var kinds []string
		for part := range strings.SplitSeq(f.Fault, ", ") {
			kind, _, _ := strings.Cut(part, " ")
			kinds = append(kinds, kind)
		}
		kind := strings.Join(slices.Compact(kinds), "+")
		if f.Error != "" {
			kind += " (failed)"
			failed = cmp.Or(failed, fmt.Sprintf("%s: %s", f.Fault, f.Error))
		}
		counts[kind]++
	}
	var words []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		words = append(words, fmt.Sprintf("%d %s", counts[kind], kind))
	}
	text := "none"
	if len(words) > 0 {
		text = strings.Join(words, ", ")
	}
	fmt.Fprintf(out, "\nseed %d, %.1f s, %s; faults: %s\n", r.Seed, r.Took, humanize.Count(r.Windows, "window"), text)
	if failed != "" {
		fmt.Fprintf(out, "a fault that could not be injected: %s\n", failed)
	}
	fmt.Fprintf(out, "%d operations, %d of unknown outcome, %d refused; longest time without any answer %.2f s, and on one set of keys %.2f s\n", r.Operations, r.Unknown, r.Refused, r.Silence, r.Unavailable)
	if r.Moves > 0 {
		fmt.Fprintf(out, "%d slots were moved meanwhile\n", r.Moves)
	}
}
