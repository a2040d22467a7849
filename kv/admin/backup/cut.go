package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"sync"
	"time"

	"raftkv/kv/replication/fsm"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/snapshot"
)

// The parts of a backup are taken at different moments, but must contain each transaction wholly or not at all. So a
// backup reads the version of every group (fsm.BackupMeta) before it requests any part, and accepts only parts of that
// version. Then there was a moment between the two reads at which all groups had these versions:
//
//   - A transaction across groups that was decided by then is in all its parts, because a node takes a part only after
//     it has resolved its prepared transaction. A later one is in none, because it changes the versions.
//   - No slot has moved between that moment and its part, so a transaction within a group lies in one part.
//   - No restore was being applied at that moment, because the group of its decision would have reported Restoring or
//     changed its version. A later one is in no part, because it changes the versions.
//
// If a version changes, the backup starts over, and has the coordinator pause until all parts have begun. The pause
// only makes success likely; correctness does not depend on it.

// The first pause, which doubles with each attempt. The coordinator bounds it.
const firstPause, maxPauseDoublings = 50 * time.Millisecond, 6

var errVersionChanged = errors.New("cannot take a consistent backup: transactions, restores or slot migrations " +
	"kept interrupting it; if transactions are frequent, retry as an admin, so that the backup can pause them")

var errRestoring = errors.New("cannot take a backup while a restore is in progress: try again when the restore has finished")

// invalidatesParts reports whether the backup must start over after a part has failed with err.
func invalidatesParts(err error) bool {
	return errors.Is(err, errVersionChanged) || errors.Is(err, errRestoring)
}

// needsCut reports whether transactions may span the parts of a backup.
func needsCut(is *wire.Status) bool {
	dataGroups := slices.DeleteFunc(slices.Clone(is.Groups), func(g wire.GroupStatus) bool { return g.ID == shard.Controller })
	return is.FeatureLevel >= agreed.TransactionsLevel && len(dataGroups) > 1
}

// restart forgets all parts and versions.
func (t *backupRun) restart() { t.cut, t.end.Parts, t.copied = nil, nil, [shard.Slots]bool{} }

// findCut sets t.cut if the groups that answer serve every slot once. An error is permanent.
func (t *backupRun) findCut(ctx context.Context) error {
	t.restart()
	var groups []*wire.GroupStatus
	for i, g := range t.status.Groups {
		if g.ID != shard.Controller && len(g.Slots) > 0 {
			groups = append(groups, &t.status.Groups[i])
		}
	}
	if t.changes > 0 && len(groups) > 0 {
		_, _ = t.readVersion(ctx, groups[0], firstPause<<min(t.changes-1, maxPauseDoublings)) // it is read again below
	}
	metas, errs := make([]fsm.BackupMeta, len(groups)), make([]error, len(groups))
	var all sync.WaitGroup
	for i, g := range groups {
		all.Go(func() { metas[i], errs[i] = t.readVersion(ctx, g, 0) })
	}
	all.Wait()
	if slices.ContainsFunc(metas, func(m fsm.BackupMeta) bool { return m.Restoring }) {
		t.unserved, t.lastErr = nil, errRestoring
		return nil
	}
	cut := make(map[uint32]fsm.BackupMeta)
	var served []shard.Range
	for i, g := range groups {
		cut[g.ID], served = metas[i], append(served, metas[i].Served...)
	}
	if t.unserved = shard.Without([]shard.Range{shard.All}, shard.Normalize(slices.Clone(served))); shard.Whole(served) {
		t.cut = cut
	} else if t.lastErr == nil {
		t.lastErr = errors.New("a slot migration is in progress")
	}
	return cmp.Or(errs...)
}

// readVersion returns the meta section of an empty part, or an empty one after a transient failure.
func (t *backupRun) readVersion(ctx context.Context, g *wire.GroupStatus, pause time.Duration) (meta fsm.BackupMeta, err error) {
	query := url.Values{"slots": {"0"}, "match": {"\x00"}}
	if pause > 0 {
		query.Set("pause", fmt.Sprint(pause.Milliseconds()))
	}
	err = t.askReplica(g, func(addr string) (permanent bool, err error) {
		answer, permanent, err := openResponse(ctx, t.from, addr, fmt.Sprintf("/v1/backup/%d/keys?%s", g.ID, query.Encode()))
		if err != nil {
			return permanent, err
		}
		defer answer.Close()
		decoded := &partReader{to: keyCounter{new(Writer)}}
		if _, _, err := snapshot.ReadInOrder(answer, decoded); err != nil {
			return false, fmt.Errorf("cannot query group %d on %s: %w", g.ID, addr, answer.cause(err))
		}
		meta = decoded.meta
		return false, nil
	})
	return meta, err
}

// versionCheck is a partReader that stops at the meta section if the part does not belong to the cut.
type versionCheck struct {
	*partReader
	want string // "": any
}

func (v versionCheck) Begin(header snapshot.Header, meta []byte) error {
	if err := v.partReader.Begin(header, meta); err != nil {
		return err
	}
	if v.meta.Restoring {
		return errRestoring
	}
	if v.want != "" && v.meta.Version != v.want {
		return errVersionChanged
	}
	return nil
}
