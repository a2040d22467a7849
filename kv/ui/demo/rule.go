package demo

import (
	"context"
	"time"

	"raftkv/kv/admin/summary"
)

// brokenRule lets leaders answer without asking whether they lead, and cuts one off, until the
// checker has found an answer that cannot be.
func brokenRule(ctx context.Context, s *runner) (string, error) {
	begun := time.Now()
	wrong, err := s.breakRule(ctx)
	for range 3 { // the isolated leader may step down before another is elected
		if wrong != nil || ctx.Err() != nil {
			break
		}
		if err := s.restoreCluster(ctx); err != nil {
			return "", err
		}
		wrong, err = s.breakRule(ctx)
	}
	if err != nil {
		return "", err
	}
	s.reportResult("%.1f s later: %s", time.Since(begun).Seconds(), wrong.Text)
	s.reportResult("%s", wrong.Detail)
	for _, o := range wrong.Proof {
		s.say("  sent at %6.1f ms  client %-2d  %s  %s → %s", float64(o.FromUS)/1000, o.Client, o.Node, o.Text, o.Answer)
	}
	return "We re-enable the rule before continuing.", nil
}

// breakRule presses the button once and returns what the checker finds within some seconds.
func (s *runner) breakRule(ctx context.Context) (wrong *summary.Violation, err error) {
	if err := s.Panel.Press(ctx, "rule"); err != nil {
		return nil, err
	}
	err = s.await(ctx, 10*time.Second, "the checker to notice", func(now *summary.Scene) bool {
		wrong = now.Traffic.LastViolation
		return wrong != nil
	})
	return wrong, err
}
