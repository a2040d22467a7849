package operate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// InjectFault injects a fault. For a process fault with a duration, it returns only after the fault has ended.
// DescribeInjected formats the result. With force, a node's files are deleted or damaged even if that loses data for
// good or leaves a process without its files.
func (c *Target) InjectFault(ctx context.Context, f faultinject.Fault, force bool) (wire.FaultStatus, error) {
	if f.OfProcess() {
		return c.breakProcesses(ctx, f, force)
	}
	if f.NeedsLeader() {
		return c.postLeaderFault(ctx, f)
	}
	st, err := c.postFault(ctx, f, false, force)
	if f.DiesInWrite() && errors.Is(err, errUnanswered) {
		return wire.FaultStatus{Fault: f.String(), Kind: string(f.Kind), Targets: f.Nodes, Nodes: f.Nodes, Result: faultinject.DiedFirst}, nil
	}
	return st, err
}

// postLeaderFault posts a fault for which the receiving node looks up a leader. It prefers a node that is in contact with that
// leader, because a partitioned node knows none, or a former one.
func (c *Target) postLeaderFault(ctx context.Context, f faultinject.Fault) (wire.FaultStatus, error) {
	var group uint32
	if f.Group != nil {
		group = *f.Group
	}
	_, addr, err := c.statusResolving(ctx, []string{string(faultinject.Isolate), wire.RoleLeader, fmt.Sprint(group)})
	target := *c
	if err == nil {
		target.Addrs = func() ([]string, error) {
			all, err := c.Addrs()
			others := slices.DeleteFunc(slices.Clone(all), func(a string) bool { return a == addr })
			return append([]string{addr}, others...), err
		}
	}
	return target.postFault(ctx, f, false, false)
}

// postFault asks the nodes to apply a fault, or only to record it if noted is set.
func (c *Target) postFault(ctx context.Context, f faultinject.Fault, noted, force bool) (st wire.FaultStatus, err error) {
	if c.DeliverFault != nil {
		st, delivered := c.DeliverFault(f)
		if delivered {
			return st, nil
		}
	}
	body := map[string]any{"fault": f.String(), "noted": noted}
	if force {
		body["force"] = true
	}
	err = c.Update(ctx, http.MethodPost, "/v1/faults", body, &st)
	return st, err
}

// DescribeInjected describes the result of InjectFault.
func DescribeInjected(f faultinject.Fault, st wire.FaultStatus) string {
	switch {
	case f.OfProcess():
		return st.Result
	case st.Result != "":
		return fmt.Sprintf("%s: %s", st.Fault, st.Result)
	}
	return fmt.Sprintf("%s  %s  (injected)", st.ID, st.Fault) // scripts pass the first word to `fault heal`
}

// Faults lists the faults that are active.
func (c *Target) Faults(ctx context.Context) ([]wire.FaultStatus, error) {
	list := []wire.FaultStatus{}
	// A node that has no faults to list refuses, and the others would, too.
	err := c.Update(ctx, http.MethodGet, "/v1/faults", nil, &list)
	return list, err
}

// WriteFaults shows faults as a table.
func WriteFaults(out io.Writer, list []wire.FaultStatus, now time.Time) error {
	if len(list) == 0 {
		_, err := fmt.Fprintln(out, "no active faults")
		return err
	}
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "ID\tFAULT\tAGE\tENDS\tREPORTED BY")
	for _, st := range list {
		since := now.Sub(time.UnixMilli(st.StartedMS)).Truncate(time.Second)
		ends := "when healed"
		if st.UntilMS > 0 {
			ends = fmt.Sprintf("in %v", time.UnixMilli(st.UntilMS).Sub(now).Round(time.Second))
		}
		fmt.Fprintf(t, "%s\t%s\t%v\t%s\t%s\n", st.ID, st.Fault, max(since, 0), ends, strings.Join(slices.Sorted(slices.Values(st.Nodes)), ","))
	}
	return t.Flush()
}

// ParseFault reads a line in which names such as "leader" may stand for nodes.
func (c *Target) ParseFault(ctx context.Context, words []string) (faultinject.Fault, error) {
	return faultinject.ParseNamed(ctx, words, func(ctx context.Context) (wire.Status, error) {
		status, _, err := c.statusResolving(ctx, words)
		return status, err
	})
}

// statusResolving returns the status and address of the first node that can resolve the names in a fault, or else of the last
// node that responds. A partitioned node responds, but its status has no leader.
func (c *Target) statusResolving(ctx context.Context, words []string) (last wire.Status, from string, err error) {
	err = c.tryEach(ctx, func(addr string) error {
		var status wire.Status
		raw, err := c.get(ctx, addr, "/v1/status")
		if err == nil {
			err = json.Unmarshal(raw, &status)
		}
		if err != nil {
			return err
		}
		last, from = status, addr
		_, err = faultinject.NamesOf(&status).Parse(words)
		return err
	})
	if from == "" {
		return last, "", err
	}
	return last, from, nil
}
