package backup

import (
	"errors"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/fsm"
)

// A replay may find only at its end that it has gone too far, and is then repeated up to an earlier entry. ACTIVATE, if it succeeds,
// advances the group's clock to that of the slots' source. If that lies beyond the target, the slots may have later changes, such as
// one half of a transaction, and the source has them as of the target.

// errRewind means that a replay must be repeated up to rewind.before.
var errRewind = errors.New("internal error: the log replay applied entries newer than the backup's target time")

// rewind is the state of the search for the entry before which a group's replay ends.
type rewind struct {
	before uint64 // 0: only the target ends the replay
	admin  uint64 // the last such entry that the current replay has applied; 0: none
}

// note is called for each entry that is applied.
func (r *rewind) note(log *raft.Log) {
	if e, err := fsm.DecodeEntry(log.Data); log.Type == raft.LogCommand && err == nil && e.Kind == fsm.Admin {
		r.admin = log.Index
	}
}

// check returns errRewind, and lowers r.before, if a replay has gone too far. base is the last entry of the snapshot with which the
// replay began: it may cover the entry sought.
func (r *rewind) check(past *archive.Replayer, base uint64, until archive.Moment) error {
	if until.Before > 0 || past.State.Clock() <= until.AtMS {
		return nil
	}
	before := max(base, r.admin)
	if before == 0 || r.before > 0 && before >= r.before {
		return archive.ErrTooOld
	}
	*r = rewind{before: before}
	return errRewind
}
