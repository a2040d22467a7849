package migration

import (
	"cmp"
	"context"
	"slices"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/shard/migrate"
)

// A canceled migration must end even if its target is lost for good. Once the source's log says Canceled, the target can
// never activate the slots: the source has not sealed them, or the target has committed a fence. So the record may end
// without the target. A target that comes back finds an orphan, a migration without a record, and aborts it by itself.

// targetRetries is how often a failed migration is retried before a cancel no longer waits for the target.
const targetRetries = 2

// endWithoutTarget ends the record of a migration that the source has canceled and that keeps failing. It returns
// failure if it does not.
func (mo *Mover) endWithoutTarget(ctx context.Context, x shard.Migration, source *group.Group, failure error) error {
	mo.mu.Lock()
	retries := mo.failures[x.Epoch].count
	mo.mu.Unlock()
	// An applied entry is committed, and the phase is final.
	if retries < targetRetries || migrate.Final(failure) || source.State().Migration(x.Epoch).Phase != migrate.Canceled {
		return failure
	}
	_, err := mo.Cluster.ChangeMap(ctx, controller.Because("the target does not answer", controller.AbortMigration(x.Epoch)))
	return err
}

// abortOrphans removes the next keys of each orphan in the groups that this node leads.
func (mo *Mover) abortOrphans(ctx context.Context, m *shard.Map) {
	for _, g := range mo.Cluster.Groups() {
		if g.ID() == shard.Controller || !g.Serving() {
			continue
		}
		for _, st := range g.State().Migrations() {
			arrives := st.Phase == migrate.Installing || st.Phase == migrate.Aborting
			// If the map gives the group the slots, its log is from an old folder, and these keys may be the last copy.
			if !arrives || !over(m, st.Migration) || ownsAny(m, g.ID(), st.Slots) {
				continue
			}
			here := fsm.Target(func(ctx context.Context, number uint64, command []byte) (migrate.Status, error) {
				return fsm.Move(ctx, group.Leader{Group: g}, number, command)
			})
			_, err := here.Abort(ctx, st.Migration)
			mo.RetryLog.Record("the keys of a canceled migration are not deleted yet", g.ID(), err)
		}
	}
}

// finishForSources finishes the records of migrations that a group led here has activated, and whose source has had no
// leader, and so no driver, for a while. Until then other nodes route the slots to the source.
func (mo *Mover) finishForSources(ctx context.Context, m *shard.Map) {
	sourceless := make(map[uint64]time.Time)
	for _, x := range m.Migrations {
		g := mo.Cluster.Group(x.To)
		if g == nil || !g.Serving() || mo.Cluster.LeaderOf(x.From) != "" || g.State().Migration(x.Epoch).Phase != migrate.Activated {
			continue
		}
		sourceless[x.Epoch] = cmp.Or(mo.sourceless[x.Epoch], time.Now())
		if time.Since(sourceless[x.Epoch]) > reports.AliveFor {
			ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
			_, err := mo.Cluster.ChangeMap(ctx, controller.Because("the source has no leader", controller.FinishMigration(x.Epoch)))
			cancel()
			mo.RetryLog.Record("a migration is not finished yet", x.To, err)
		}
	}
	mo.sourceless = sourceless
}

// over reports whether a migration's record has ended. An old map may be believed in this, because none begins twice.
func over(m *shard.Map, epoch uint64) bool {
	return m.Epoch >= epoch && !slices.ContainsFunc(m.Migrations, func(x shard.Migration) bool { return x.Epoch == epoch })
}

func ownsAny(m *shard.Map, id uint32, slots []shard.Range) bool {
	return len(shard.Common(m.SlotsOf(id), slots)) > 0
}
