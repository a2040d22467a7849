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
	"sync"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/timing"
	"raftkv/tests/cluster"
)

// writers write one key at all nodes in parallel, so that no client's timeout delays the first write at a new leader.
type writers struct {
	mu      sync.Mutex
	last    time.Time // of the latest acknowledged write
	longest time.Duration
}

func (w *writers) write(addr, key string) {
	conn, err := cluster.Dial(addr)
	if err != nil {
		return
	}
	defer conn.Close()
	conn.Timeout = time.Second
	if reply, err := conn.Do("SET", key, "v"); err != nil || reply.Kind == kv.Error {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	w.longest, w.last = max(w.longest, now.Sub(cmp.Or(w.last, now))), now
}

// awaitWrite waits for another acknowledged write, and returns the longest time between two.
func (w *writers) awaitWrite(t *testing.T) (longest time.Duration) {
	since := time.Now()
	cluster.Eventually(t, "a write", func() error {
		w.mu.Lock()
		defer w.mu.Unlock()
		longest = w.longest
		if !w.last.After(since) {
			return fmt.Errorf("the last one was at %v", w.last)
		}
		return nil
	})
	return longest
}

var outageFigure = regexp.MustCompile(`group 1 had no leader for (at least )?([\d.]+m?s)(?: to ([\d.]+m?s))?`)

// The page and logfilter must report the outage that a client has measured, however the leader was lost.
func TestOutageFiguresAgreeWithAClient(t *testing.T) {
	for _, fault := range []string{"kill", "pause", "isolate"} {
		t.Run(fault, func(t *testing.T) { cluster.RetryIfStalled(t, func() error { return compareOutage(t, fault) }) })
	}
}

func compareOutage(t *testing.T, fault string) error {
	// tolerance covers one interval of heartbeats, or the commits of a new leader's first entries.
	const tolerance = 150 * time.Millisecond
	const key = "b" // of group 1
	w := watch(t)
	s := w.await("all is well", allWell)
	old, clients := s.Groups[0].Leader, new(writers)
	for _, addr := range w.redis {
		defer timing.Background(t.Context(), func(ctx context.Context) {
			timing.Every(ctx, 10*time.Millisecond, func(context.Context) { clients.write(addr, key) })
		})()
	}
	clients.awaitWrite(t)
	began := time.Now()
	if _, err := w.prompt.Run(t.Context(), fault+" "+old); err != nil {
		t.Fatal(err)
	}
	var page time.Duration
	w.await("the end of the gap", func(s *summary.Scene) error {
		i := slices.IndexFunc(s.Gaps, func(g summary.Gap) bool { return g.Group == 1 && g.ToMS > began.UnixMilli() })
		if i < 0 || s.AtMS < s.Gaps[i].ToMS+1000 { // by then all nodes have reported
			return fmt.Errorf("%+v", s.Gaps)
		}
		page = time.Duration(s.Gaps[i].ToMS-s.Gaps[i].FromMS) * time.Millisecond
		return nil
	})
	measured := clients.awaitWrite(t)
	out, err := exec.Command(cluster.Logfilter(t), "--why", "--since", began.Format(time.RFC3339Nano), w.cluster.Local.Dir()).Output()
	figure := outageFigure.FindStringSubmatch(string(out))
	if err != nil || figure == nil {
		return fmt.Errorf("logfilter names no outage: %v\n%s", err, out)
	}
	least, _ := time.ParseDuration(figure[2])
	most, _ := time.ParseDuration(cmp.Or(figure[3], figure[2]))
	report := fmt.Sprintf("a client waited %v; the page says %v; logfilter says: %s", measured, page, figure[0])
	t.Log(report)
	// A killed or paused leader cannot log its last contact, so its followers' lines give a lower bound, but a close one.
	bounded := most > measured-tolerance && (fault != "isolate" || figure[1] == "")
	if (page-measured).Abs() > tolerance || least > measured+tolerance/3 || least < tolerance || !bounded {
		return fmt.Errorf("the figures disagree: %s", report)
	}
	return nil
}

// If moves have left group 1 without a test key, the buttons aim at the group that the chart shows instead.
func TestButtonsAimAtATestedGroup(t *testing.T) {
	w := watch(t)
	w.await("all is well", allWell)
	dir := w.cluster.Local.Dir()
	cluster.RunWithRetries(t, "balance", "off", "--data", dir)
	cluster.RunWithRetries(t, "slots", "move", "--slots", "1-5460", "--to", "2", "--data", dir)
	s := w.await("group 1 has no test key", func(s *summary.Scene) error {
		if !s.Groups[0].Untested {
			return fmt.Errorf("%+v", s.Groups[0])
		}
		return allWell(s)
	})
	if b := button(&s, "follower"); strings.Contains(b.Command, s.Groups[1].Leader) {
		t.Errorf("the button would slow the leader of group 2: %+v", b)
	}
	w.press("follower", "1 slow follower: writes to group 2 take")
}
