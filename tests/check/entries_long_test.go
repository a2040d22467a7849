//go:build long

package check

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/operate"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/scenario"
	"raftkv/tests/cluster"
)

// entry injects a fault line in one way.
type entry struct {
	faultinject.Entry
	refusal string // part of its error for a kind that it does not take
	inject  func(ctx context.Context, line string) error
}

func entriesOf(t *testing.T, c *cluster.Cluster, breaker *check.Breaker) []entry {
	t.Helper()
	const last = "n4" // no example strikes it alone
	return []entry{
		{faultinject.Command, "", func(_ context.Context, line string) error {
			out, err := cluster.Run(t, slices.Concat([]string{"fault", "--data", c.Dir()}, strings.Fields(line))...)
			if err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		}},
		{faultinject.Node, "cannot carry out", func(ctx context.Context, line string) error {
			body := map[string]string{"fault": line}
			return nodeclient.Question{Addr: c.At(last).HTTP, Method: http.MethodPost, Path: "/v1/faults", Body: body}.Into(ctx, nil)
		}},
		{faultinject.Node, "cannot carry out", func(_ context.Context, line string) error {
			reply, err := cluster.DoAt(c.At(last).Redis, slices.Concat([]string{"RAFTKV.FAULT"}, strings.Fields(line))...)
			if err != nil {
				return err
			}
			if reply.Kind == kv.Error {
				return errors.New(string(reply.Str))
			}
			return nil
		}},
		{faultinject.Check, "cannot be used as a random fault", func(ctx context.Context, line string) error {
			classes, err := check.ParseClasses([]string{line})
			if err != nil {
				return err
			}
			config := check.Config{Breaker: breaker, Classes: classes, Named: classes}
			if err := config.KeepPossible(ctx); err != nil {
				return err
			}
			f, err := faultinject.Parse(line)
			if err != nil {
				return err
			}
			return breaker.Break(ctx, []faultinject.Fault{f}, 10*time.Millisecond, 0, func() {})
		}},
		{faultinject.Scenario, "not available in a scenario", func(ctx context.Context, line string) error {
			s, err := scenario.Parse("", "cluster --nodes 4 --groups 2\n"+line+"\n")
			if err != nil {
				return err
			}
			// A schedule begins at once. Its end is skipped too, because both take seconds and do not depend on the fault.
			s.Schedule = true
			ctx, interrupt := context.WithCancel(ctx)
			defer interrupt()
			r := scenario.Start(ctx, s, scenario.NewLocal(&operate.Target{Local: c.Cluster}), scenario.Options{Dir: t.TempDir()})
			r.Step()
			interrupt()
			record := r.Finish()
			if record.Failure != nil || len(record.Faults) == 0 {
				return fmt.Errorf("the statement failed: %+v", record.Failure)
			}
			return nil
		}},
	}
}

// refusedByState reports whether a fault has reached its node, but needs a follower or an intact file there.
func refusedByState(kind faultinject.Kind, err error) bool {
	kinds := []faultinject.Kind{faultinject.Campaign, faultinject.FlipLog, faultinject.FlipSnapshot}
	return slices.Contains(kinds, kind) && strings.Contains(err.Error(), "ERR group 1: ")
}

// TestEveryKindAtEveryEntry compares the entries with their declaration in the table of faults, from which the reference is written.
func TestEveryKindAtEveryEntry(t *testing.T) {
	for _, k := range faultinject.Kinds() {
		t.Run(string(k.Kind), func(t *testing.T) {
			c := cluster.Start(t, cluster.Options{Nodes: 4, Groups: 2, Copies: 5, Standalone: true, Flags: []string{"--enable-faults"}})
			var addrs []string
			for _, id := range c.IDs() {
				addrs = append(addrs, c.At(id).HTTP)
			}
			breaker := check.NewBreaker(c.Cluster, addrs, "", nodeclient.Web{})
			for _, e := range entriesOf(t, c, breaker) {
				ctx := cluster.Patient(t)
				err := e.inject(ctx, k.Example)
				switch taken := k.Kind.TakenBy(e.Entry); {
				case taken && err != nil && !refusedByState(k.Kind, err):
					t.Errorf("%s: %v", e.Entry, err)
				case !taken && (err == nil || !strings.Contains(err.Error(), e.refusal)):
					t.Errorf("%s: want the refusal %q, got %v", e.Entry, e.refusal, err)
				}
				if err := breaker.Heal(ctx); err != nil {
					t.Fatal(err)
				}
				if err := breaker.AwaitReady(ctx); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}
