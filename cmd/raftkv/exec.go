package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/guard"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/timing"
	"raftkv/kv/verify/check"
)

// The exit codes of exec itself follow env(1).
const (
	exitNoCluster     = 125
	exitNotExecutable = 126
	exitNotFound      = 127
)

// clientFaults are the faults that `exec --faults all` injects between those of `raftkv check`. They find most bugs of applications, and
// a short test would rarely draw them by chance. A delayed reply lets a lock expire under its holder.
var clientFaults = []check.Class{"delay-reply 1s 5%", "lose-reply 5%", "lose-request 5%", "uncertain 5% + uncertain-lost 5%"}

// execOptions are the flags of exec.
type execOptions struct {
	settings
	spec       localcluster.Spec
	lists      []string // of --faults
	schedule   check.Config
	keep       bool
	failUnused bool
}

func newExec() *cobra.Command {
	var o execOptions
	cmd := &cobra.Command{
		Use:   "exec [flags] -- COMMAND [ARGUMENT...]",
		Short: "Run a command, such as your tests, with a temporary cluster",
		Long: `Start a cluster on free ports, run a command, and delete the cluster. No node survives, even
if raftkv is killed. The command finds the cluster in its environment:

  REDIS_URL              n1, for any Redis client; also REDIS_HOST and REDIS_PORT
  REDIS_CLUSTER_NODES    host:port of all nodes for cluster clients, separated by commas
  RAFTKV_HTTP_URL        n1's HTTP API
  RAFTKV_CLUSTER         all addresses, as the JSON of 'raftkv up --json'
  RAFTKV_DATA            the folder, so that 'raftkv fault' and others find the cluster

The command can inject faults itself, as with RAFTKV.FAULT lose-reply INCR once. With --faults,
random faults are injected while it runs. The node flags of 'raftkv up', such as --max-memory,
work here too. At the end, exec prints how often each client, crash-at and stop-at fault fired,
and warns about those that never did. If the command fails, it lists the last requests that were hit.

The exit code is the command's; 125 if the cluster or its faults failed, or a node died without
a fault; 126 if the command cannot be executed, and 127 if it was not found.`,
		Example: `  raftkv exec --fail-unused-faults -- pytest
  raftkv exec --nodes 5 --groups 3 -- npm test
  raftkv exec --faults all -- go test -count=1 ./...
  raftkv exec --faults 'kill,lose-reply 5%' --seed 7 --keep -- ./soak.sh`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return misuse{errors.New("missing command, e.g. `raftkv exec -- pytest`")}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.complete(cmd); err != nil {
				return err
			}
			if _, err := exec.LookPath(args[0]); errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
				return verdict{exitNotFound, args[0] + ": command not found"}
			} else if err != nil {
				return verdict{exitNotExecutable, err.Error()}
			}
			err := o.run(cmd, args)
			if err == nil || errors.As(err, new(verdict)) || errors.As(err, new(misuse)) {
				return err
			}
			return verdict{exitNoCluster, err.Error()}
		},
	}
	f := cmd.Flags()
	f.SetInterspersed(false) // flags after the command's name belong to the command
	o.breakable = true
	o.settings.add(f)
	f.VisitAll(func(flag *pflag.Flag) { flag.Hidden = true }) // the help of up explains them
	f.IntVar(&o.spec.Nodes, "nodes", 3, "number of nodes")
	f.IntVar(&o.spec.Groups, "groups", 1, "number of Raft groups (shards); 1: unsharded, with no CROSSSLOT errors")
	f.IntVar(&o.spec.Copies, "copies", 0, "replicas per group; 0: as for 'raftkv up'")
	f.StringArrayVar(&o.lists, "faults", nil, "inject random faults: all, or classes and faults as for 'raftkv check --faults'")
	f.Uint64Var(&o.schedule.Seed, "seed", 0, "seed for the faults; 0: a new one each time")
	f.DurationVar(&o.schedule.Gap, "gap", 800*time.Millisecond, "mean time between two faults")
	f.BoolVar(&o.keep, "keep", false, "keep the folder with the nodes' data and logs")
	f.BoolVar(&o.failUnused, failUnusedFlag, false,
		"exit with 125 if a client, crash-at or stop-at fault never fired, or one of --faults was never scheduled")
	return cmd
}

// complete validates the flags and sets the derived options.
func (o *execOptions) complete(cmd *cobra.Command) (err error) {
	if err := o.check(); err != nil {
		return err
	}
	if _, err := o.handOn(cmd.Flags(), cmd.ErrOrStderr()); err != nil {
		return err
	}
	o.spec.Flags = append([]string{"--" + faultsFlag + "=true"}, o.args(cmd.Flags())...)
	if i := slices.Index(o.lists, "--"); i >= 0 { // a bare --faults has taken the separator as its value
		o.lists[i] = "all"
	}
	s := &o.schedule
	if s.Classes, err = check.ParseClasses(o.lists); err != nil {
		return misuse{err}
	}
	if slices.Contains(o.lists, "all") {
		s.InTurn = clientFaults
	}
	s.Named = check.NamedClasses(o.lists)
	switch {
	case o.spec.Nodes < 1 || o.spec.Nodes > localcluster.MaxTemporaryNodes:
		return misuse{fmt.Errorf("invalid --nodes %d: must be 1 to %d", o.spec.Nodes, localcluster.MaxTemporaryNodes)}
	case s.Gap < time.Millisecond:
		return misuse{fmt.Errorf("--gap %v: must be at least 1ms", s.Gap)}
	case len(s.Classes) > 0 && !o.breakable:
		return misuse{fmt.Errorf("--faults cannot be combined with --%s=false", faultsFlag)}
	case o.failUnused && strings.EqualFold(o.logLevel.String(), "error"):
		return misuse{fmt.Errorf("--%s cannot be combined with --log-level error: use warn, info or debug", failUnusedFlag)}
	case s.Seed == 0:
		s.Seed = 1 + rand.Uint64N(1_000_000)
	}
	return nil
}

func (o *execOptions) run(cmd *cobra.Command, words []string) (err error) {
	cluster, err := newTemporary(o.spec, "raftkv-exec-", o.password, o.keep)
	if err != nil {
		return err
	}
	begun := time.Now()
	var evidence failureEvidence
	defer func() {
		cluster.close(cmd.ErrOrStderr())
		evidence.write(cmd.ErrOrStderr(), cluster.local, begun, o.keep)
	}()
	if err := cluster.start(cmd.Context()); err != nil {
		if cmd.Context().Err() != nil {
			return verdict{128 + int(syscall.SIGINT), errInterrupted.Error()}
		}
		return err
	}
	a, err := addressesOf(cluster.Local)
	if err != nil {
		return err
	}
	defer func() { err = judgeDeaths(cluster.Local, err, cmd.ErrOrStderr()) }()
	child := exec.Command(words[0], words[1:]...)
	child.Stdin, child.Stdout, child.Stderr = cmd.InOrStdin(), rawWriter(cmd.OutOrStdout()), rawWriter(cmd.ErrOrStderr())
	child.Env = append(os.Environ(), environmentOf(a, o.password)...)
	defer func() {
		usage, unused := o.reportUsage(cmd.ErrOrStderr(), cluster.Local)
		if errors.As(err, new(verdict)) {
			evidence = failureEvidence{failed: true, usage: usage}
		}
		err = cmp.Or(err, unused)
	}()
	if len(o.schedule.Classes) == 0 {
		return runChild(child)
	}
	return o.runWithFaults(cmd, cluster.Target, a, child)
}

// environmentOf returns the variables by which a command finds the cluster.
func environmentOf(a addresses, password string) []string {
	all, _ := json.Marshal(a) // cannot fail for strings and numbers
	var nodes []string
	for _, n := range a.Nodes {
		nodes = append(nodes, n.Redis)
	}
	redis := url.URL{Scheme: "redis", Host: a.Nodes[0].Standalone}
	host, port, _ := net.SplitHostPort(redis.Host)
	env := []string{
		"REDIS_HOST=" + host, "REDIS_PORT=" + port, "REDIS_CLUSTER_NODES=" + strings.Join(nodes, ","),
		"RAFTKV_HTTP_URL=" + a.HTTPURL, "RAFTKV_CLUSTER=" + string(all), "RAFTKV_DATA=" + a.Data,
		"RAFTKV_ADDR=", // an inherited one would direct `raftkv fault` at another cluster
	}
	if password != "" {
		redis.User = url.UserPassword("default", password)
		env = append(env, passwordVariable+"="+password, "REDIS_PASSWORD="+password)
	}
	if path := os.Getenv(passwordFileVariable); path != "" && !descriptor.Shareable(path) {
		env = append(env, passwordFileVariable+"=") // a pipe is empty by now
	}
	return append(env, "REDIS_URL="+redis.String())
}

// runWithFaults is runChild while the schedule of faults runs.
func (o *execOptions) runWithFaults(cmd *cobra.Command, c *operate.Target, a addresses, child *exec.Cmd) error {
	s, out, begun := o.schedule, cmd.ErrOrStderr(), time.Now()
	for _, n := range a.Nodes {
		s.Redis, s.HTTP = append(s.Redis, n.Redis), append(s.HTTP, n.HTTP)
	}
	s.Breaker = check.NewBreaker(c.Local, s.HTTP, c.Password, c.Web)
	if err := s.KeepPossible(cmd.Context()); err != nil {
		return err
	}
	s.OnFault = func(line string) { fmt.Fprintf(out, "raftkv: %5.1fs  %s\n", time.Since(begun).Seconds(), line) }
	fmt.Fprintf(out, "raftkv: injecting faults with seed %d\n", s.Seed)
	var faults []check.Injected
	var invalid error
	stop := timing.Background(cmd.Context(), func(ctx context.Context) { faults, invalid = check.InjectFaults(ctx, s) })
	err := runChild(child)
	stop()
	injected := 0
	for _, f := range faults {
		if f.Error == "" {
			injected++
		} else {
			fmt.Fprintf(out, "raftkv: the fault %q failed: %s\n", f.Fault, f.Error)
		}
	}
	fmt.Fprintf(out, "raftkv: %s in %.1f s; --seed %d repeats the schedule\n", humanize.Count(injected, "fault"),
		time.Since(begun).Seconds(), s.Seed)
	untried := check.UntriedFaults(s.Named, faults)
	if untried != nil && !o.failUnused {
		fmt.Fprintf(out, "raftkv: warning: %v; --%s makes this a failure\n", untried, failUnusedFlag)
		untried = nil
	}
	return cmp.Or(err, invalid, check.FailedFaults(s.Named, faults), untried)
}

// runChild runs a command, passes signals on to it, and returns nil or a verdict with its exit code.
func runChild(child *exec.Cmd) error {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(signals, syscall.SIGHUP)
	}
	defer signal.Stop(signals)
	runtime.LockOSThread() // the parent-death signal fires when the starting thread exits
	defer runtime.UnlockOSThread()
	child.SysProcAttr, child.WaitDelay = guard.EndsWithParent(new(syscall.SysProcAttr)), time.Second
	if err := descriptor.StartWith(child); err != nil {
		return verdict{exitNotExecutable, err.Error()}
	}
	// A terminal sends Ctrl-C to the command as well, and test runners skip their cleanup after a second one.
	terminal := slices.ContainsFunc([]int{0, 1, 2}, term.IsTerminal)
	defer timing.Background(context.Background(), func(ctx context.Context) {
		for {
			select {
			case s := <-signals:
				if s != os.Interrupt || !terminal {
					_ = child.Process.Signal(s) // it may have ended
				}
			case <-ctx.Done():
				return
			}
		}
	})()
	return exitOf(child.Wait())
}

// exitOf converts the error of exec.Cmd.Wait to a verdict, if it is an exit status.
func exitOf(err error) error {
	if errors.Is(err, exec.ErrWaitDelay) {
		return nil // it succeeded, but a background process keeps its output open
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		if status, ok := exit.Sys().(syscall.WaitStatus); ok {
			return exitOfStatus(status)
		}
	}
	return err
}
