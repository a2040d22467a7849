package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"

	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/ui/controls"
	"raftkv/kv/verify/loadgen"
	"raftkv/kv/wire"
)

// loadPrefix is of the keys that the demo's own load uses.
const loadPrefix = "demo:"

func (s *runner) load(reads float64) loadgen.Config {
	now, _ := s.scene()
	var addrs []string
	for _, n := range now.Nodes {
		if n.State == summary.Up {
			addrs = append(addrs, n.Redis)
		}
	}
	target := loadgen.Redis(addrs, loadgen.RedisOptions{User: s.Cluster.Web.User, Password: s.Cluster.Password, TLS: s.Cluster.Web.TLS, Insecure: s.Cluster.Web.Insecure})
	return loadgen.Config{Target: target, Clients: 16, Pipeline: 16, Keys: 1000, Prefix: loadPrefix, ValueSize: 16, Reads: reads}
}

// write lets clients write as fast as it goes.
func (s *runner) write(ctx context.Context, d time.Duration) error {
	c := s.load(0)
	c.Duration = d
	_, err := loadgen.Run(ctx, c)
	return err
}

// restarts runs the page's race of two restarts.
func restarts(ctx context.Context, s *runner) (string, error) {
	if err := s.press(ctx, controls.RaceButton); err != nil {
		return "", err
	}
	var run *summary.SnapshotRun
	reported := 0
	err := s.await(ctx, 3*time.Minute, "the two restarts", func(now *summary.Scene) bool {
		if run = now.SnapshotRun; run == nil {
			return false
		}
		for ; reported < len(run.Restarts); reported++ {
			s.reportResult("%s a snapshot: %v.", []string{"Without", "With"}[reported], run.Restarts[reported])
		}
		return !run.Running
	})
	if err != nil {
		return "", err
	}
	if run.Failed {
		return "", errors.New(run.Detail)
	}
	s.reportResult("%s", run.Text)
	s.inconclusive = !run.Faster()
	return s.checkerResult()
}

// press presses a button of the page as soon as it is available.
func (s *runner) press(ctx context.Context, id string) error {
	return operate.Await(ctx, settleTime, "the button "+id, func(ctx context.Context) (bool, error) {
		err := s.Panel.Press(ctx, id)
		return err == nil, err
	})
}

// hotSpot runs the page's hot spot until the load is level.
func hotSpot(ctx context.Context, s *runner) (string, error) {
	if err := s.press(ctx, string(summary.HotSpot)); err != nil {
		return "", err
	}
	defer s.Panel.StopExperiment()
	var run *summary.BalanceRun
	err := s.await(ctx, time.Minute, "the load to be level", func(now *summary.Scene) bool {
		run = now.BalanceRun
		return run != nil && (run.LevelMS > 0 || !run.Running)
	})
	if err != nil {
		return "", err
	}
	if len(run.Moves) == 0 {
		return "", fmt.Errorf("the balancer did not move any slots: %s (%s)", run.Text, run.Detail)
	}
	first := run.Moves[0]
	why := wire.BriefReason(first.Reason)
	s.reportResult("%.1f s later the cluster begins to move slots, because %s.", float64(first.AtMS-run.FromMS)/1000, why)
	s.reportResult("%s", run.Text)
	return s.checkerResult()
}

// askLogs runs logfilter to show the leaders of group 1, and why they changed.
func askLogs(ctx context.Context, s *runner) (string, error) {
	if s.Logfilter == "" {
		return "logfilter was not found. Build it with `make build` or `go install raftkv/cmd/logfilter`.", nil
	}
	if s.Chapter != 0 { // no chapter before this one has given the logs anything to explain
		if _, err := leaderDies(ctx, s); err != nil {
			return "", err
		}
		if err := s.restoreCluster(ctx); err != nil {
			return "", err
		}
	}
	text, err := exec.CommandContext(ctx, s.Logfilter, "--timeline", "--group", "1", "--width", "76", s.Cluster.Local.Dir()).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, text)
	}
	lines := strings.Split(strings.TrimRight(string(text), "\n"), "\n")
	const most = 12
	if len(lines) > most+3 {
		lines = slices.Concat(lines[:3], []string{"    ..."}, lines[len(lines)-most:])
	}
	io.WriteString(s.Out, "  $ logfilter --timeline --group 1\n  "+strings.Join(lines, "\n  ")+"\n")
	why, err := exec.CommandContext(ctx, s.Logfilter, "--why", s.Cluster.Local.Dir()).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, why)
	}
	worst, _, _ := strings.Cut(strings.TrimRight(string(why), "\n"), "\n\n")
	io.WriteString(s.Out, "  $ logfilter --why\n  "+strings.ReplaceAll(worst, "\n", "\n  ")+"\n")
	if !strings.Contains(string(text), "leads in term") {
		return "", errors.New("no leader election found in the output of `logfilter --timeline`")
	}
	return "The timeline shows when and why each leader took over. Dots mean no leader, and t6 means term 6.", nil
}
