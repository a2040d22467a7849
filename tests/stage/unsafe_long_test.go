//go:build long

package stage

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"raftkv/kv/admin/summary"
	"raftkv/kv/cluster/faultcontrol"
)

// With a planted bug, neither the page, nor status, nor the demo's condition vouches for a failover.
func TestNoReassuranceUnderPlantedBugs(t *testing.T) {
	reassurance := regexp.MustCompile(`All is well|Nothing was lost|No data is lost|still right|can tolerate`)
	for _, bug := range faultcontrol.Unsafes {
		t.Run(bug.Name, func(t *testing.T) {
			w := watch(t, "--unsafe="+bug.Name)
			check := func(s summary.Scene, fromMS int64) {
				status, err := w.stage.Command(t.Context(), "status")
				text := strings.Join([]string{s.Headline.Text, s.Headline.Detail, status}, "\n")
				if err != nil || reassurance.MatchString(text) || s.VerifiedSince(fromMS) || !strings.Contains(status, bug.Name) {
					t.Errorf("%v\n%s", err, text)
				}
			}
			before := w.await("checked answers", func(s *summary.Scene) error {
				if s.Traffic.Answers < 100 {
					return fmt.Errorf("%d answers", s.Traffic.Answers)
				}
				return nil
			})
			check(before, before.AtMS)
			if _, err := w.stage.Command(t.Context(), "kill n2"); err != nil {
				t.Fatal(err)
			}
			check(w.await("reads after the failover", func(s *summary.Scene) error {
				if n := s.Node("n2"); n.State != summary.Dead || s.Traffic.ReadBackMS < n.SinceMS+1000 {
					return fmt.Errorf("%+v", s.Headline)
				}
				return nil
			}), before.AtMS)
		})
	}
}
