//go:build long

package stage

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/timing"
	"raftkv/tests/cluster"
)

// Two faults take the majority. The page, a later `status` and logfilter must all report the outage that a client has measured, and blame
// no third node. tests/simulator has all pairs, in virtual time.
func TestTwoFaultsHaveOneOutage(t *testing.T) {
	for _, pair := range [][2]string{{"isolate", "pause"}, {"kill", "kill"}, {"pause", "isolate"}} {
		t.Run(pair[0]+"-"+pair[1], func(t *testing.T) {
			cluster.RetryIfStalled(t, func() error { return compareTotalOutage(t, pair[0], pair[1]) })
		})
	}
}

// compareTotalOutage gives the first fault to a follower of group 1, and the second one to its leader, for 5 s.
func compareTotalOutage(t *testing.T, first, second string) error {
	const tolerance = 500 * time.Millisecond // a client's attempts at a frozen node take a while
	w := watch(t)
	s := w.await("all is well", allWell)
	leader, clients := s.Leader(1), new(writers)
	others := slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(id string) bool { return id == leader })
	follower, untouched := others[0], others[1]
	for _, addr := range w.redis {
		defer timing.Background(t.Context(), func(ctx context.Context) {
			timing.Every(ctx, 10*time.Millisecond, func(context.Context) { clients.write(addr, "b") })
		})()
	}
	dir := w.cluster.Local.Dir()
	cluster.RunWithRetries(t, "balance", "off", "--data", dir)
	cluster.Must(t, "fault", first, follower, "--data", dir)
	w.await("the first fault is over for the groups", func(s *summary.Scene) error {
		settled := !slices.ContainsFunc(s.Gaps, func(g summary.Gap) bool { return g.Outage == "" })
		if n := s.Node(follower); n.State == summary.Up || len(n.Leads) > 0 || !settled || s.AtMS < n.SinceMS+3000 {
			return fmt.Errorf("%+v", s.Headline)
		}
		return nil
	})
	clients.awaitWrite(t)
	began := time.Now()
	cluster.Must(t, "fault", second, leader, "--for", "5s", "--data", dir)
	var wrong []string
	s = w.await("the end of the outage", func(s *summary.Scene) error {
		if s.Node(untouched).State == summary.CutOff {
			wrong = append(wrong, s.Headline.Text)
		}
		if g := gapAfter(s, began); g.Outage == "" || s.AtMS < g.ToMS+1000 || s.Node(leader).State != summary.Up {
			return fmt.Errorf("%+v", s.Gaps)
		}
		return nil
	})
	measured := clients.awaitWrite(t)
	status, err := w.cluster.Overview(t.Context())
	if err != nil {
		return err
	}
	out, err := exec.Command(cluster.Logfilter(t), "--why", dir).Output()
	if err != nil {
		return err
	}
	var logged time.Duration
	for _, figure := range outageFigure.FindAllStringSubmatch(string(out), -1) {
		length, _ := time.ParseDuration(cmp.Or(figure[3], figure[2]))
		logged = max(logged, length)
	}
	figures := map[string]time.Duration{"the page": lengthOf(gapAfter(&s, began)), "logfilter": logged}
	figures["status"] = lengthOf(gapAfter(&status.Scene, began))
	for name, figure := range figures {
		if (figure - measured).Abs() > tolerance {
			wrong = append(wrong, fmt.Sprintf("%s says %v", name, figure))
		}
	}
	for _, headline := range []string{s.Headline.Text, status.Headline.Text} {
		if !regexp.MustCompile(`(?i)no leader for (at least )?[5-9]`).MatchString(headline) {
			wrong = append(wrong, headline)
		}
	}
	t.Logf("a client waited %v; %v; %s", measured, figures, status.Headline.Text)
	if len(wrong) > 0 {
		return fmt.Errorf("a client waited %v, but: %s\n%s", measured, strings.Join(slices.Compact(wrong), "; "), out)
	}
	return nil
}

// gapAfter returns the first gap of group 1 that has ended after a time, or the zero value.
func gapAfter(s *summary.Scene, t time.Time) summary.Gap {
	for _, g := range s.Gaps {
		if g.Group == 1 && g.ToMS > t.UnixMilli() {
			return g
		}
	}
	return summary.Gap{}
}

func lengthOf(g summary.Gap) time.Duration { return time.Duration(g.OutageMS) * time.Millisecond }
