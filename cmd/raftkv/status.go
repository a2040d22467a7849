package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/wire"
	"raftkv/shard"
)

func newStatus() *cobra.Command {
	var where askedNode
	var asJSON, all, watch bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show cluster health, the nodes, and the groups that they lead",
		Long: `Show cluster health, a suggested fix for any problem, the nodes, and the groups that they lead.
--all adds every replica, with its log, size and snapshots.

The exit code is 1 if no node responds, or if keys will stay unavailable without manual intervention.
With --all or --json, it is 0 if any node responds.`,
		Example: `  raftkv status
  raftkv status --watch
  raftkv status --all --addr 127.0.0.1:8002
  raftkv status --json | jq '.groups[0].leader'`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := where.cluster(cmd)
			if err != nil {
				return err
			}
			switch {
			case watch && (all || asJSON):
				return misuse{errors.New("--watch cannot be combined with --all or --json")}
			case watch:
				return watchStatus(cmd, c)
			case !all && !asJSON:
				return overview(cmd, c)
			}
			var status wire.Status
			raw, err := c.Fetch(cmd.Context(), "/v1/status", &status)
			if err != nil {
				return err
			}
			if asJSON {
				_, err := cmd.OutOrStdout().Write(raw)
				return err
			}
			defer noteMinorityView(cmd, &status)
			return printStatus(cmd.OutOrStdout(), status, time.Now())
		},
	}
	f := cmd.Flags()
	where.add(f)
	f.BoolVar(&asJSON, "json", false, "print JSON")
	f.BoolVar(&all, "all", false, "also show replicas, logs and snapshots")
	f.BoolVar(&watch, "watch", false, "refresh every second; press keys to inject and heal faults")
	return cmd
}

// noteMinorityView warns of a table that only a node without a majority has given.
func noteMinorityView(cmd *cobra.Command, s *wire.Status) {
	if s.Leader(shard.Controller) == "" {
		fmt.Fprintln(cmd.ErrOrStderr(), "No leader of group 0 is known, so this is one node's view, and it may be out of date.")
	}
}

// printAccount prints a table, or the JSON, that list makes of the shard map and of the cluster as `raftkv status` sees it. The
// headline follows the table unless all is well.
func (a *admin) printAccount(cmd *cobra.Command, list func(view, *summary.Scene) (any, func(io.Writer) error)) error {
	c, err := a.cluster(cmd)
	if err != nil {
		return err
	}
	m, err := a.shardMap(cmd.Context())
	if err != nil {
		return err
	}
	o, err := c.Overview(cmd.Context())
	if err != nil {
		return err
	}
	result, table := list(view{m, o.Status}, &o.Scene)
	err = a.print(cmd, result, table)
	if err != nil || a.json {
		return err
	}
	noteMinorityView(cmd, &o.Status)
	if o.Headline.Severity != summary.Healthy {
		fmt.Fprintln(cmd.ErrOrStderr(), sanitize.Line(o.Headline.Text))
	}
	if o.Headline.Advice != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), "  To fix: ", sanitize.Line(o.Headline.Advice))
	}
	return nil
}

// errUnserved lets scripts see what the first line says.
var errUnserved = errors.New("some or all keys are unavailable")

// overview shows one screen.
func overview(cmd *cobra.Command, c *operate.Target) error {
	o, err := c.Overview(cmd.Context())
	if err == nil {
		err = writeOverview(cmd.OutOrStdout(), o)
	}
	if err == nil && o.Headline.Severity == summary.Critical {
		return errUnserved
	}
	return err
}

// writeOverview shows an overview, in colour where that can be.
func writeOverview(out io.Writer, o operate.Overview) error {
	paint := coloursOf(out)
	if !paint {
		return o.Write(out)
	}
	screen, _ := terminalOf(out)
	text, err := overviewText(o, paint)
	if err == nil {
		_, err = io.WriteString(screen, text)
	}
	return err
}

// overviewText is an overview without what steers a terminal, but for our colours.
func overviewText(o operate.Overview, paint colours) (string, error) {
	var text strings.Builder
	err := o.Write(sanitize.Writer{To: &text})
	first, rest, _ := strings.Cut(text.String(), "\n")
	return paint.bySeverity(first, o.Headline.Severity) + "\n" + paint.text(rest), err
}

// printStatus shows status as tables.
func printStatus(out io.Writer, s wire.Status, now time.Time) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NODE\tSTATE\t"+placeHeader+"\tPID\tUP\tMEMORY\tDISK")
	versions := operate.Versions{}
	for _, n := range s.Nodes {
		if n.State != wire.NodeUp {
			fmt.Fprintf(t, "%s\t%s\t%s\t-\t-\t-\t-\n", n.ID, n.State, placeText(n.Redis, n.HTTP, n.Peer))
			continue
		}
		versions.Add(n.ID, n.Version)
		up := ageText(time.Duration(n.UptimeMS) * time.Millisecond)
		fmt.Fprintf(t, "%s\t%s\t%s\t%d\t%s\t%s\t%s\n", n.ID, n.State, placeText(n.Redis, n.HTTP, n.Peer), n.PID, up,
			humanize.Bytes(n.Memory), humanize.Bytes(n.Disk))
	}
	versions.Print(t, "")
	for _, g := range s.Groups {
		leader := g.Leader
		if leader == "" {
			leader = "none"
		}
		slots := "no slots"
		switch {
		case g.ID == shard.Controller:
			slots = fmt.Sprintf("metadata (shard map epoch %d)", s.Epoch)
		case len(g.Slots) > 0:
			slots = "slots " + shard.BriefRanges(g.Slots)
		}
		t.Flush()
		fmt.Fprintf(out, "\ngroup %d: leader %s, term %d, %s, %d keys\n", g.ID, leader, g.Term, slots, g.Keys)
		printTransactions(out, &g)
		fmt.Fprintln(t, "REPLICA\tROLE\tAPPLIED\tCOMMIT\tLAST\tMATCH")
		for _, r := range g.Replicas {
			if r.Role == wire.RoleUnknown {
				fmt.Fprintf(t, "%s\t%s\t-\t-\t-\t%s\n", r.Node, r.Role, matchText(r))
				continue
			}
			fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%d\t%s\n", r.Node, r.Role, r.Applied, r.Commit, r.Last, matchText(r))
		}
		// What follows has columns of its own: one table would not fit a terminal.
		if err := t.Flush(); err != nil {
			return err
		}
		fmt.Fprintln(t, "REPLICA\tDATA\tLOG\tHISTORY\tSNAPSHOT")
		for _, r := range g.Replicas {
			if r.Role != wire.RoleUnknown {
				fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\n", r.Node, humanize.Bytes(r.Bytes), humanize.Bytes(r.LogBytes),
					historyText(r.History, now), snapshotText(r.Snapshot, now))
			}
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if len(s.Faults) > 0 {
		fmt.Fprintln(out)
		if err := operate.WriteFaults(out, s.Faults, now); err != nil {
			return err
		}
	}
	for _, n := range s.Nodes {
		if n.Unsafe != "" {
			fmt.Fprintf(out, "\n%s: %s\n", n.ID, faultcontrol.UnsafeWarning(n.Unsafe))
		}
		for _, p := range n.Problems {
			fmt.Fprintf(out, "\n%s: %s\n", n.ID, p.Text)
		}
	}
	return nil
}

// printTransactions shows what the leader of a group knows of transactions across groups.
func printTransactions(out io.Writer, g *wire.GroupStatus) {
	for _, r := range g.Replicas {
		if r.Node == g.Leader && r.Transaction != "" {
			fmt.Fprintf(out, "last transaction across groups: %s\n", r.Transaction)
		}
		if r.Node == g.Leader && r.Prepared != "" {
			fmt.Fprintf(out, "transaction %s has locked slots for %v\n", r.Prepared, time.Duration(r.LockedMS)*time.Millisecond)
		}
	}
}

// ageText leaves out the seconds of hours.
func ageText(up time.Duration) string {
	if up < time.Hour {
		return up.Truncate(time.Second).String()
	}
	return strings.TrimSuffix(up.Truncate(time.Minute).String(), "0s")
}

func matchText(r wire.ReplicaStatus) string {
	if r.Match == 0 {
		return "-"
	}
	return fmt.Sprint(r.Match)
}

// historyText tells how far back one can go, and what that takes.
func historyText(h wire.HistoryStatus, now time.Time) string {
	if h.SinceMS == 0 {
		return "none"
	}
	return fmt.Sprintf("last %s (%s)", ageText(now.Sub(time.UnixMilli(h.SinceMS))), humanize.Bytes(h.Bytes))
}

func snapshotText(s wire.SnapshotStatus, now time.Time) string {
	if s.Index == 0 {
		return "none"
	}
	return fmt.Sprintf("at %d, %s, %s ago", s.Index, humanize.Bytes(s.Bytes), ageText(now.Sub(time.UnixMilli(s.AtMS))))
}

// terminalOf returns the terminal that a command prints to, if it is one.
func terminalOf(out io.Writer) (*os.File, bool) {
	if w, ok := out.(sanitize.Writer); ok {
		out = w.To
	}
	if w, ok := out.(*checkedWriter); ok {
		out = w.to
	}
	screen, ok := out.(*os.File)
	return screen, ok && term.IsTerminal(int(screen.Fd()))
}
