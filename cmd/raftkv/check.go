package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/kv"
	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/descriptor"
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
		Short: "Inject random faults into a running cluster and verify every reply",
		Long: `Run clients against a cluster while injecting faults, then heal the faults and verify that:

  - all operations are linearizable (checked with Porcupine)
  - transactions are strictly serializable
  - no command ran twice, and no acknowledged write was lost
  - replicas match, and the cluster recovers promptly
  - no node started with 'raftkv up' crashed unexpectedly

Process faults need a cluster started with 'raftkv up'. Network, disk and clock faults also work
with --addr, if the nodes run with --enable-faults. To see a check fail, start the cluster with
'raftkv up --unsafe stale-reads'.

Ctrl-C stops early, heals the faults and checks the history so far; a second Ctrl-C aborts.
The history is saved with one JSON operation per line (see docs/checking.md); --history rechecks it.

Exit codes: 0 passed, 1 violation found, 2 undecided.`,
		Example: `  raftkv check                                    # 30 s of all faults
  raftkv check --faults kill,pause --for 5m --seed 7
  raftkv check --faults 'pause LEADER'            # repeat one fault
  raftkv check --faults 'split n1,n2 n3; kill'    # use ; if a fault contains commas
  raftkv check --faults 'snapshot-storm every 200ms + kill LEADER'
  raftkv check --workloads counter,session --faults kill --migrations
  raftkv check --workload jobs                    # producers and workers
  raftkv check --workloads optimistic,order,disconnect
  raftkv check --workloads list-append,bank,rename  # transactions across groups
  raftkv check --faults none --addr 127.0.0.1:8001
  raftkv check --report run.html                  # save a recording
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
				return verdict{exitFailure, "FAIL: violations found"}
			case history.Undecided:
				return verdict{exitUndecided, "undecided: the check could not reach a verdict"}
			}
			if o.unwritten != nil {
				return verdict{exitUndecided, "no violations were found, but the results were not saved: " + o.unwritten.Error()}
			}
			return nil
		},
	}
	o.add(cmd.Flags())
	f := cmd.Flags()
	f.DurationVar(&o.config.For, "for", 30*time.Second, "test duration")
	f.StringArrayVar(&o.faults, "faults", []string{"all"}, "fault classes ("+check.ClassNames()+"), all, none, "+
		"or faults as for 'raftkv fault', with LEADER and NODE as placeholders. Separate them with commas, or with semicolons "+
		"if a fault contains commas, or repeat the flag. Join faults with ' + ' to inject them together")
	f.StringSliceVar(&o.works, "workloads", []string{"all"}, "client workloads: "+check.WorkloadNames()+"; or all")
	f.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "workload" { // as people write it for one
			name = "workloads"
		}
		return pflag.NormalizedName(name)
	})
	f.BoolVar(&o.config.Moves, "migrations", false, "also migrate the test keys' slots between groups continuously")
	f.Uint64Var(&o.config.Seed, "seed", 0, "seed for the faults and the clients' operations; 0: a new one each time")
	f.IntVar(&o.config.Clients, "clients", 10, "number of concurrent clients")
	f.IntVar(&o.config.Keys, "keys", 3, "number of key sets shared by the clients")
	f.DurationVar(&o.config.Window, "window", 10*time.Second, "interval at which clients switch to new keys and the old ones are checked")
	f.DurationVar(&o.config.Within, "within", 30*time.Second, "time limit for the cluster to become ready, at the start and after healing")
	f.DurationVar(&o.config.Patience, "patience", time.Minute, "timeout for each linearizability search")
	f.StringVar(&o.config.Out, "out", "raftkv-check", "folder for the history, the report and violations")
	f.StringVar(&o.page, "report", "", "write a recording of the run to this HTML file")
	f.StringVar(&o.history, "history", "", "check the history in this file, without a cluster")
	f.DurationVar(&o.config.Gap, "gap", 800*time.Millisecond, "mean time between two faults")
	f.DurationVar(&o.config.Think, "think", 2*time.Millisecond, "mean pause of a client between two operations")
	f.BoolVar(&o.leaders, "leader-reads", false, "read only from leaders; same as --workloads without follower")
	f.BoolVar(&o.config.StopEarly, "stop-early", false, "stop at the first violation")
	f.BoolVar(&o.quiet, "quiet", false, "hide progress output")
	return cmd
}

// tell prints the report, and how to see in the logs what went wrong if they are here.
func (o *checkOptions) tell(out io.Writer, report *check.Report, begun time.Time) error {
	if err := printReport(out, report); err != nil {
		return err
	}
	if o.scenario != "" {
		fmt.Fprintf(out, "to reproduce and minimize: `%s run --shrink %s` (add --sim for a deterministic run)\n",
			program(), localcluster.ShellQuote(o.scenario))
	}
	if o.history == "" && o.addr == "" && (len(report.Faults) > 0 || report.Result != history.Correct) && o.local.begun() {
		fmt.Fprintf(out, "to see what the faults did: `%s`\n", o.local.why(begun))
	}
	if report.Result != history.Correct || o.unwritten != nil {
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
	longestStall := watchStalls(context.WithoutCancel(cmd.Context()))
	report, err := check.Run(cmd.Context(), *c)
	if stall := longestStall(); stall > time.Second && report != nil {
		report.Notes = append(report.Notes, fmt.Sprintf(
			"warning: this checker was suspended or got no processor for %.1f s; outages and timeouts include that time", stall.Seconds()))
	}
	failed := finish()
	o.unwritten = errors.Join(err, failed)
	if failed != nil {
		o.progress(cmd, "the recording could not be written: %v", failed)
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
			o.progress(cmd, "recording saved to %s; open it in any browser", o.page)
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
	f, err := descriptor.Open(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the history: %w", err)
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
			return unreachablePort(&n, err)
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
