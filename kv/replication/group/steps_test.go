package group

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestCampaignIsRefusedOnlyDuringAPreVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := openFollower(t, Timings["local"])
		want := g.raft.CurrentTerm() + 1
		for _, role := range []string{"follower", "candidate"} {
			err := g.Campaign()
			synctest.Wait()
			if err != nil || g.raft.CurrentTerm() != want {
				t.Fatalf("a %s has term %d, want %d: %v", role, g.raft.CurrentTerm(), want, err)
			}
		}
		time.Sleep(3 * maxElectionTimeout)
		if err := g.Campaign(); err == nil || !strings.Contains(err.Error(), "waiting for pre-vote replies") {
			t.Errorf("after its election has timed out: %v", err)
		}
	})
}
