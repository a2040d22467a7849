package operate

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/wire"
)

// Write shows the overview on one screen: the headline, the faults and the leaders.
func (o *Overview) Write(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for i, text := range []string{sanitize.Line(o.Headline.Text), sanitize.Line(o.Headline.Detail), sanitize.Line(o.Headline.Advice)} {
		if text != "" {
			fmt.Fprintln(w, []string{"", "  ", "  To fix:  "}[i]+text)
		}
	}
	for _, n := range o.Nodes {
		for _, p := range n.Problems {
			if !strings.Contains(o.Headline.Text, p.Text) {
				fmt.Fprintf(w, "  %s: %s\n", n.ID, sanitize.Line(p.Text))
			}
		}
		if n.Degraded != "" && !strings.Contains(o.Headline.Text+o.Headline.Detail, n.Degraded) {
			fmt.Fprintf(w, "  %s: %s\n", n.ID, sanitize.Line(n.Degraded))
		}
		if n.Unreachable != "" && !strings.Contains(o.Headline.Text, n.Unreachable) {
			fmt.Fprintf(w, "  %s cannot be reached from here: %s\n", n.ID, sanitize.Line(n.Unreachable))
		}
		if n.LacksUsers {
			fmt.Fprintf(w, "  %s has missed a change to the ACL users, and accepts only the default user until it catches up\n", n.ID)
		}
		if n.Unsafe != "" {
			fmt.Fprintf(w, "  %s: --unsafe %s is on, so its replies may be wrong\n", n.ID, n.Unsafe)
		}
	}
	for _, b := range o.Faults {
		if b.Spec != "" && b.ToMS == 0 {
			fmt.Fprintf(w, "  active fault: %s%s\n", b.Spec, timeLeft(b, o.AtMS))
		}
	}
	keys, memory := column{}, column{}
	for _, n := range o.Nodes {
		keys.add(o.keysOf(n))
		memory.add(memoryOf(n))
	}
	versions := Versions{}
	for i, n := range o.Nodes {
		versions.Add(n.ID, n.Version)
		role := o.roleText(n)
		if n.Draining {
			role += ", draining"
		}
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\n", n.ID, role, keys.cell(i), memory.cell(i), n.Redis)
	}
	versions.Print(w, "  ")
	return w.Flush()
}

// timeLeft returns the remaining duration of a fault, if it is known.
func timeLeft(b summary.FaultRecord, now int64) string {
	if b.UntilMS == 0 {
		return ""
	}
	return fmt.Sprintf(", %v left", max(0, time.Duration(b.UntilMS-now)*time.Millisecond).Round(time.Second))
}

// column is a right-aligned table column.
type column struct {
	texts []string
	width int
}

func (c *column) add(text string) {
	c.texts, c.width = append(c.texts, text), max(c.width, len(text))
}

func (c *column) cell(i int) string { return fmt.Sprintf("%*s", c.width, c.texts[i]) }

// maxNamedGroups is how many groups are named before they are only counted.
const maxNamedGroups = 5

// roleText describes a node's role.
func (o *Overview) roleText(n summary.Node) string {
	if slices.Contains(o.paused, n.ID) {
		return "is paused"
	}
	if why := n.State.UnavailableReason(); why != "" {
		return why
	}
	if n.State == summary.Starting {
		return "is starting"
	}
	var learns []uint32
	for _, g := range o.Groups {
		if slices.ContainsFunc(g.Replicas, func(r summary.Replica) bool { return r.Node == n.ID && r.Role == wire.RoleLearner }) {
			learns = append(learns, g.ID)
		}
	}
	switch {
	case len(n.Leads) > 0 && len(learns) > 0:
		return "leads " + nameGroups(n.Leads) + ", learner in " + nameGroups(learns)
	case len(n.Leads) > 0:
		return "leads " + nameGroups(n.Leads)
	case len(learns) > 0:
		return "learner in " + nameGroups(learns)
	case o.HasData(n.ID) && !slices.ContainsFunc(o.Groups, func(g summary.Group) bool { return g.Leader != "" }):
		return "is up"
	case o.HasData(n.ID):
		return "follower"
	}
	return "has no data"
}

// nameGroups names one or more groups.
func nameGroups(groups []uint32) string {
	if len(groups) > maxNamedGroups {
		return fmt.Sprintf("%d groups", len(groups))
	}
	var ids []string
	for _, g := range groups {
		ids = append(ids, strconv.FormatUint(uint64(g), 10))
	}
	if len(ids) == 1 {
		return "group " + ids[0]
	}
	return "groups " + strings.Join(ids, ", ")
}

// keysOf counts the keys of the groups that a node leads.
func (o *Overview) keysOf(n summary.Node) string {
	keys := 0
	for _, g := range o.Groups {
		if g.Leader == n.ID {
			keys += int(g.Keys)
		}
	}
	switch {
	case len(n.Leads) == 0:
		return ""
	case keys == 1:
		return "1 key "
	}
	return humanize.Comma(keys) + " keys"
}

func memoryOf(n summary.Node) string {
	if n.State == summary.Dead || n.State == summary.Unresponsive || n.Memory == 0 {
		return ""
	}
	return fmt.Sprintf("%s MiB RAM", humanize.Comma(int(n.Memory>>20)))
}
