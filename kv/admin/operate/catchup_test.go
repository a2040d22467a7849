package operate

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/wire"
	"raftkv/shard"
)

// statusOf has one group that n1 leads. Its last replica lacks some entries.
func statusOf(commit, lacks uint64, roles ...string) wire.Status {
	g := wire.GroupStatus{Leader: "n1"}
	for i, role := range append([]string{wire.RoleLeader}, roles...) {
		g.Replicas = append(g.Replicas, wire.ReplicaStatus{Node: fmt.Sprint("n", i+1), Role: role, Commit: commit, Applied: commit})
	}
	g.Replicas[len(roles)].Applied -= lacks
	return wire.Status{Groups: []wire.GroupStatus{g}}
}

func TestRestartMeasuresLagInTime(t *testing.T) {
	for name, c := range map[string]struct {
		perPoll, lacks uint64
		want           bool
	}{
		"idle":                   {0, 0, true},
		"far, under writes":      {1000, 2000, true},
		"stuck one entry behind": {0, 1, false},
		"four seconds behind":    {1, 20, true},
		"ten seconds behind":     {1, 50, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var check catchUp
			passed := false
			for i := range uint64(100) {
				passed = passed || check.poll(statusOf(10_000+i*c.perPoll, c.lacks, wire.RoleFollower, wire.RoleFollower), nil) == nil
				time.Sleep(pollInterval)
			}
			if passed != c.want {
				t.Errorf("%s: passed = %v", name, passed)
			}
		})
	}
}

func TestRestartAwaitsOnlyPendingPromotions(t *testing.T) {
	const follower, learner = wire.RoleFollower, wire.RoleLearner
	for _, c := range []struct {
		copies, active int
		roles          []string
		waits          bool
	}{
		{3, 3, []string{follower, learner}, true},
		{3, 4, []string{follower, follower, learner}, false},
		{5, 5, []string{follower, follower, follower, learner}, true},
		{5, 4, []string{follower, follower, learner, learner}, false}, // one node is drained
	} {
		m := &shard.Map{Copies: c.copies, Nodes: slices.Repeat([]shard.Node{{State: shard.Active}}, c.active)}
		err := new(catchUp).poll(statusOf(7, 0, c.roles...), func() (*shard.Map, error) { return m, nil })
		if (err != nil) != c.waits {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
