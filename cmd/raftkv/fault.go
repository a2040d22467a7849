package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/replication/raftlog"
)

func newFault() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "fault",
		Short: "Break a running cluster on purpose: links, disks, clocks, clients, processes",
		Long: `Break a running cluster on purpose, for a while (--for) or until 'raftkv fault heal'.

The cluster must have been started by 'raftkv up', or its nodes by 'raftkv serve
--enable-faults'; faults are accepted from this machine, or with the password. Faults
of links act between nodes; lose-reply and its relatives act on Redis clients. What is
active shows in 'raftkv status' and in the nodes' logs (topic fault).

The same lines can be sent as the Redis command RAFTKV.FAULT, "RAFTKV.FAULT CUT n1
n2 FOR 10s", and over HTTP: curl -d '{"fault":"cut n1 n2","for":"10s"}'
http://127.0.0.1:8001/v1/faults; DELETE heals, GET lists.`,
		Example: `  raftkv fault isolate leader --for 10s
  raftkv fault kill leader 2    # the node that leads group 2; without a number, group 1
  raftkv fault cut n1 n2 one-way
  raftkv fault slow-fsync n2 200ms --for 1m
  raftkv fault lose-reply INCR once
  raftkv fault list
  raftkv fault heal`,
	}
	members := []*cobra.Command{newFaultList(), newFaultHeal()}
	for _, k := range faultinject.Kinds() {
		members = append(members, newFaultKind(k))
	}
	family(cmd, members...)
	return cmd
}

// faultOptions are the flags of the commands that break something.
type faultOptions struct {
	admin
	duration time.Duration
	force    bool
	seed     uint64
}

var faultSynonyms = map[faultinject.Kind][]string{faultinject.Isolate: {"partition"}, faultinject.Split: {"partition"}}

// newFaultKind makes the command of one kind of fault.
func newFaultKind(k faultinject.Help) *cobra.Command {
	var o faultOptions
	cmd := &cobra.Command{
		Use:        string(k.Kind) + strings.Repeat(" ...", min(1, strings.Count(k.Example, " "))),
		SuggestFor: faultSynonyms[k.Kind],
		Short:      strings.ToUpper(k.Meaning[:1]) + k.Meaning[1:],
		Example:    fmt.Sprintf("  raftkv fault %s\n  raftkv fault %s --for 10s", k.Example, k.Example),
		RunE: func(cmd *cobra.Command, args []string) error {
			words := append([]string{string(k.Kind)}, args...)
			if _, err := (faultinject.Names{}).Parse(words); err != nil {
				return misuse{err}
			}
			if o.duration < 0 {
				return misuse{fmt.Errorf("--for %v: want a time such as 10s", o.duration)}
			}
			c, err := o.cluster(cmd)
			if err != nil {
				return err
			}
			f, err := c.ParseFault(cmd.Context(), words)
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("for") {
				f.For = o.duration
			}
			if cmd.Flags().Changed("seed") {
				f.Seed = o.seed
			}
			if f.OfProcess() && o.addr == "" && c.Local == nil {
				c.Local, err = o.local.open(c.Password) // it says what is missing if there is none
			}
			if err != nil {
				return err
			}
			st, err := c.InjectFault(cmd.Context(), f, o.force)
			if err != nil {
				return err
			}
			return o.say(cmd, st, "%s", operate.DescribeInjected(f, st))
		},
	}
	if k.Kind == faultinject.Clock {
		cmd.Example += "\n  raftkv fault clock n3 --for 10s -- -1h"
	}
	o.add(cmd.Flags())
	cmd.Flags().DurationVar(&o.duration, "for", 0, "undo the fault after this time; 0: only 'raftkv fault heal' does")
	cmd.Flags().BoolVar(&o.force, "force", false, "wipe a node or damage its files even if that loses data for good, or takes the files of a running process")
	cmd.Flags().Uint64Var(&o.seed, "seed", 0, "random seed; 0: a new one each time")
	return cmd
}

func newFaultList() *cobra.Command {
	var where admin
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the faults that are active",
		Example: "  raftkv fault list\n  raftkv fault list --json | jq -r '.[].id'",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := where.cluster(cmd)
			if err != nil {
				return err
			}
			list, err := c.Faults(cmd.Context())
			if err != nil {
				return err
			}
			return where.print(cmd, list, func(out io.Writer) error { return operate.WriteFaults(out, list, time.Now()) })
		},
	}
	where.add(cmd.Flags())
	return cmd
}

func newFaultHeal() *cobra.Command {
	var where admin
	cmd := &cobra.Command{
		Use:   "heal [ID | KIND ...]",
		Short: "End a fault, or all of them",
		Long: `End the fault with an ID, those whose lines begin with some words, or all. Nodes that hang go on,
those that a fault has killed or stopped are started, and the command waits until they serve.`,
		Example: "  raftkv fault heal\n  raftkv fault heal 3f9a01\n  raftkv fault heal lose-reply",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.Contains(args, "") {
				return misuse{errors.New("the ID is empty: leave it out to heal all faults")}
			}
			c, err := where.cluster(cmd)
			if err != nil {
				return err
			}
			id := strings.Join(args, " ")
			out, err := c.Heal(cmd.Context(), id)
			if err == nil {
				err = c.ConfirmHealed(cmd.Context(), id, out)
			}
			if err != nil {
				return err
			}
			return where.say(cmd, out, "%s", out)
		},
	}
	where.add(cmd.Flags())
	return cmd
}

// warnUnsafe says loudly that nodes break a rule.
func warnUnsafe(out io.Writer, name string) {
	if warning := faultcontrol.UnsafeWarning(name); warning != "" {
		line := strings.Repeat("!", len(warning))
		fmt.Fprintf(out, "%s\n%s\n%s\n", line, warning, line)
	}
}

// unsafeOf returns the rule that a local cluster's nodes are started to break, or "".
func unsafeOf(nodes []localcluster.Node) string { return flagOf(nodes, "unsafe") }

// flagOf returns the value of a flag that a local cluster's nodes are started with, or "".
func flagOf(nodes []localcluster.Node, name string) string {
	for _, n := range nodes {
		for _, flag := range n.Flags {
			if value, is := strings.CutPrefix(flag, "--"+name+"="); is && value != "" {
				return value
			}
		}
	}
	return ""
}

// faultFile makes the disk fail as a file says, for tests with real processes.
// Its lines are "fail OPERATION", "hang OPERATION" and "free BYTES"; operations
// are append, delete and stable. It is read at each write, so that a test can
// change it while the node runs.
type faultFile string

var _ raftlog.Faults = faultFile("")

var errInjected = errors.New("injected: input/output error")

func (f faultFile) lines(verb string) []string {
	b, err := os.ReadFile(string(f))
	if err != nil {
		return nil
	}
	var out []string
	for line := range strings.Lines(string(b)) {
		if fields := strings.Fields(line); len(fields) == 2 && fields[0] == verb {
			out = append(out, fields[1])
		}
	}
	return out
}

// Before fails or blocks while the file says so.
func (f faultFile) Before(operation string) error {
	if slices.Contains(f.lines("fail"), operation) {
		return errInjected
	}
	for slices.Contains(f.lines("hang"), operation) {
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

// Torn is not for files.
func (f faultFile) Torn() (float64, func(), bool) { return 0, nil, false }

// Free tells the amount that the file says, if it does.
func (f faultFile) Free() (uint64, bool) {
	for _, text := range f.lines("free") {
		if n, err := strconv.ParseUint(text, 10, 64); err == nil {
			return n, true
		}
	}
	return 0, false
}
