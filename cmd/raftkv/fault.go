package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/replication/raftlog"
)

func newFault() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "fault",
		Short: "Inject network, disk, clock, client or process faults",
		Long: `Inject a fault into a running cluster, for a duration (--for) or until 'raftkv fault heal'.

The cluster must have been started with 'raftkv up' or 'raftkv serve --enable-faults'. Remote
clients need the password. Network faults affect traffic between nodes; client faults, such as
lose-reply, affect Redis connections. Active faults appear in 'raftkv status' and in the nodes'
logs (topic fault).

You can also inject faults with the Redis command "RAFTKV.FAULT CUT n1 n2 FOR 10s", or over HTTP
(GET lists them, DELETE heals them):

  curl -d '{"fault":"cut n1 n2","for":"10s"}' http://127.0.0.1:8001/v1/faults`,
		Example: `  raftkv fault isolate leader --for 10s
  raftkv fault isolate leader 2    # the leader of group 2 (default: group 1)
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

var faultSynonyms = map[faultinject.Kind][]string{
	faultinject.Isolate: {"partition"}, faultinject.Split: {"partition"}, faultinject.Compact: {"snapshot"},
}

// newFaultKind makes the command of one kind of fault.
func newFaultKind(k faultinject.Help) *cobra.Command {
	var o faultOptions
	cmd := &cobra.Command{
		Use:        k.Syntax,
		SuggestFor: faultSynonyms[k.Kind],
		Short:      strings.ToUpper(k.Meaning[:1]) + k.Meaning[1:],
		Example:    "  raftkv fault " + strings.ReplaceAll(k.Example, "cart:*", "'cart:*'"),
		RunE: func(cmd *cobra.Command, args []string) error {
			words := append([]string{string(k.Kind)}, args...)
			if _, err := (faultinject.Names{}).Parse(words); err != nil {
				return misuse{err}
			}
			if o.duration < 0 {
				return misuse{fmt.Errorf("--for %v: expected a positive duration, e.g. 10s", o.duration)}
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
			text := operate.DescribeInjected(f, st)
			if st.Result == "" && f.For == 0 && !f.OneShot {
				text += fmt.Sprintf("; undo it with `%s`", c.Command("fault", "heal"))
			}
			return o.say(cmd, st, "%s", text)
		},
	}
	kind := faultinject.Fault{Kind: k.Kind}
	if !kind.Once() && k.Kind != faultinject.Restart && k.Kind != faultinject.RollingRestart {
		cmd.Example += "\n" + cmd.Example + " --for 10s"
	}
	switch {
	case k.Kind == faultinject.CrashAt || k.Kind == faultinject.StopAt:
		cmd.Long = cmd.Short + ".\n\nSteps:\n  " + strings.Join(faultinject.Steps(), "\n  ")
	case kind.OfClients():
		cmd.Long = cmd.Short + ".\n\n'key' matches a command's keys, and 'client' the name set with CLIENT SETNAME."
	case k.Kind == faultinject.Kill:
		cmd.Short = "Like 'raftkv node kill', but healing restarts the node"
	case k.Kind == faultinject.Clock:
		cmd.Example += "\n  raftkv fault clock n3 --for 10s -- -1h"
	}
	o.add(cmd.Flags())
	cmd.Flags().DurationVar(&o.duration, "for", 0, "heal the fault after this long; 0: keep it until 'raftkv fault heal'")
	cmd.Flags().BoolVar(&o.force, "force", false,
		"for wipe, flip-log and flip-snapshot: proceed even if data is lost permanently or the files are in use")
	cmd.Flags().Uint64Var(&o.seed, "seed", 0, "random seed; 0: a new one each time")
	return cmd
}

func newFaultList() *cobra.Command {
	var where admin
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List active faults",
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
		Short: "Heal one fault, or all of them",
		Long: `Heal all faults, or those selected by ID or by their first words, such as 'cut n1'. This resumes
paused nodes, restarts nodes that a fault killed or stopped, and waits until they are ready.`,
		Example: "  raftkv fault heal\n  raftkv fault heal 3f9a01\n  raftkv fault heal lose-reply",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.Contains(args, "") {
				return misuse{errors.New("the ID is empty: omit it to heal all faults")}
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
			c.NoteDownNodes(cmd.Context(), &out)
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
	b, err := descriptor.ReadFile(string(f))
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
