package backup

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/fsm"
)

// A replay may find only at its end that it has gone too far, and is then repeated up to an earlier entry:
//
//   - ACTIVATE, if it succeeds, advances the group's clock to that of the slots' source. If that lies beyond the target, the slots may
//     have later changes, such as one half of a transaction, and the source has them as of the target.
//   - The target entry applies a transaction across groups. Its client may have got the reply, and written more, since the prepare
//     step. So that step becomes the target.

// errRewind means that a replay must be repeated up to rewind.before.
var errRewind = errors.New("internal error: the log replay applied entries newer than the backup's target time")

// rewind is the state of the search for the entry before which a group's replay ends.
type rewind struct {
	before uint64 // 0: only the target ends the replay
	admin  uint64 // the last administrative entry that the current replay has applied; 0: none

	undone     fsm.TxID // the transaction that the target entry applies, once that is known
	prepared   fsm.TxID // the newest that the current replay has prepared
	preparedAt uint64   // the entry that did so
}

// note is called for each entry that is applied.
func (r *rewind) note(log *raft.Log) {
	if e, err := fsm.DecodeLog(log); log.Type == raft.LogCommand && err == nil && e.Kind == fsm.Admin {
		r.admin = log.Index
	}
	if r.before == 0 {
		return
	}
	if step, ok := archive.StepOf(log); ok && step.Prepare && step.ID.After(r.prepared) {
		r.prepared, r.preparedAt = step.ID, log.Index
	}
}

// checkTransaction is check for a target entry that may apply a transaction. A flush is answered only after that, so its entry stays
// the target.
func (r *rewind) checkTransaction(past *archive.Replayer, base uint64) error {
	locks := past.State.Locks()
	if locks == nil || past.Next == nil {
		return nil
	}
	if step, _ := archive.StepOf(past.Next); !r.undoesTransaction() && step.Committed.ID == locks.ID &&
		!slices.ContainsFunc(past.State.PreparedStep().Effects, fsm.IsFlush) {
		r.undone = locks.ID
	}
	if locks.ID != r.undone {
		return nil
	}
	before := base
	if r.prepared == r.undone {
		before = r.preparedAt
	}
	*r = rewind{before: before, undone: r.undone}
	return errRewind
}

func (r *rewind) undoesTransaction() bool { return r.undone != fsm.TxID{} }

// check returns errRewind, and lowers r.before, if a replay has gone too far. base is the last entry of the snapshot with which the
// replay began: it may cover the entry sought.
func (r *rewind) check(past *archive.Replayer, base uint64, until archive.Moment) error {
	if until.Before > 0 {
		return r.checkTransaction(past, base)
	}
	if past.State.Clock() <= until.AtMS {
		return nil
	}
	before := max(base, r.admin)
	if before == 0 || r.before > 0 && before >= r.before {
		return archive.ErrTooOld
	}
	*r = rewind{before: before}
	return errRewind
}
