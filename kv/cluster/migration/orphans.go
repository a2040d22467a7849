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
//
// A sealed source and a target without a source must wait for the other side, which may serve the slots. They give up only
// after the operator has both canceled the migration and confirmed the loss of that side (abandoned).

// targetRetries is how often a failed migration is retried before a cancel no longer waits for the target.
const targetRetries = 2

// endWithoutTarget ends the record of a migration that the source has canceled and that keeps failing. It returns
// failure if it does not.
func (mo *Mover) endWithoutTarget(ctx context.Context, x shard.Migration, source *group.Group, failure error) error {
	mo.mu.Lock()
	retries := mo.failures[x.Epoch].count
	mo.mu.Unlock()
	if retries < targetRetries || migrate.Final(failure) {
		return failure
	}
	if source.State().Migration(x.Epoch).Phase == migrate.Sealed && mo.abandoned(ctx, x.Epoch, x.To) {
		if err := (fsm.Source{Group: group.Leader{Group: source}}).Cancel(ctx, x.Epoch, true); err != nil {
			return err
		}
	}
	if source.State().Migration(x.Epoch).Phase != migrate.Canceled { // an applied entry is committed, and that phase is final
		return failure
	}
	_, err := mo.Cluster.ChangeMap(ctx, controller.Because("the target does not answer", controller.AbortMigration(x.Epoch)))
	return err
}

// abandoned reports whether the current map has a migration as canceled, and one of its groups without any replica.
func (mo *Mover) abandoned(ctx context.Context, epoch uint64, side uint32) bool {
	shows := func(m *shard.Map) bool {
		return m.Group(side) != nil && len(m.Group(side).Replicas) == 0 &&
			slices.ContainsFunc(m.Migrations, func(x shard.Migration) bool { return x.Epoch == epoch && x.Canceled })
	}
	if !shows(mo.Cluster.Map()) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	m, err := mo.Cluster.ReadMap(ctx)
	return err == nil && shows(m)
}

// endWithoutSources ends the records of migrations to groups led here whose sources are abandoned. A target with
// keys keeps them for `raftkv recover`, because they are the last copy. If it has activated them, finishForSources applies.
func (mo *Mover) endWithoutSources(ctx context.Context, m *shard.Map) {
	for _, x := range m.Migrations {
		g := mo.Cluster.Group(x.To)
		if g == nil || !g.Serving() || g.State().Migration(x.Epoch).Keys > 0 || !mo.abandoned(ctx, x.Epoch, x.From) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, calls.ChangeTimeout)
		_, err := localTarget(g).Abort(ctx, x.Epoch)
		if err == nil {
			_, err = mo.Cluster.ChangeMap(ctx, controller.Because("the source is lost", controller.AbortMigration(x.Epoch)))
		}
		cancel()
		mo.RetryLog.Record("a canceled migration has not ended yet", x.To, err)
	}
}

func localTarget(g *group.Group) fsm.Target {
	return func(ctx context.Context, number uint64, command []byte) (migrate.Status, error) {
		return fsm.Move(ctx, group.Leader{Group: g}, number, command)
	}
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
			_, err := localTarget(g).Abort(ctx, st.Migration)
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
