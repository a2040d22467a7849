package adminops

import (
	"context"
	"errors"
	"slices"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
	"raftkv/shard/agreed"
)

// The cluster's feature level (shard/agreed/levels.go) is the level of group 0, of which every node has a replica. The other groups
// follow it: see membership.Tender. A new cluster starts at the level of its first node's program. Later only an
// operator raises it, because that rules out a downgrade.

// Raise raises the cluster's feature level to the highest that this program supports, and returns it. It fails if a
// node is unreachable or does not support that level.
func (or *Orders) Raise(ctx context.Context) (level int, err error) {
	here := func() ([]byte, error) { return or.serveRaise(ctx, []byte{agreed.NewestLevel}) }
	for tries := new(calls.Attempts); ; {
		answer, err := or.cluster.CallController(ctx, calls.RaiseLevel, []byte{agreed.NewestLevel}, here)
		var known kv.ReplyError
		switch {
		case err == nil && len(answer) == 1:
			return or.awaitLevel(ctx, int(answer[0]))
		case errors.As(err, &known):
			return 0, known
		}
		tries.Record(err)
		if timing.Pause(ctx, calls.RetryInterval); ctx.Err() != nil {
			return 0, tries.Outcome(err)
		}
	}
}

// awaitLevel waits until the other groups have followed.
func (or *Orders) awaitLevel(ctx context.Context, level int) (int, error) {
	for !allGroupsReached(or.status(ctx), level) {
		if timing.Pause(ctx, calls.RetryInterval); ctx.Err() != nil {
			return 0, kv.ReplyError("TRYAGAIN the feature level is raised, but not all groups have applied it yet")
		}
	}
	return level, nil
}

// allGroupsReached reports whether every group is known to be at level. The level of a leaderless group is unknown.
func allGroupsReached(is wire.Status, level int) bool {
	return is.FeatureLevel >= level && !slices.ContainsFunc(is.Groups, func(g wire.GroupStatus) bool { return g.Leader == "" })
}
