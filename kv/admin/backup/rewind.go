package backup

import (
	"errors"
	"strconv"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/fsm"
)

// A replay may find only at its end that it has gone too far. Then it is repeated up to an earlier entry:
//
//   - FLUSHDB takes many entries, and `raftkv history` names the one that has removed a key. The state before the flush
//     is that before its first step.
//   - ACTIVATE, if it succeeds, advances the group's clock to that of the slots' source. If that lies beyond the target,
//     the slots may have later changes, such as one half of a transaction, and the source has them as of the target.

// errRewind means that a replay must be repeated up to rewind.before.
var errRewind = errors.New("the replay has gone too far")

// rewind is the state of the search for the entry before which a group's replay ends.
type rewind struct {
	before   uint64      // 0: only the target ends the replay
	flushing databaseSet // whose flushes are undone, and have begun before that entry

	// The last such entries that the current replay has applied; 0: none.
	flushBegin [database.Count]uint64
	admin      uint64
}

// note is called for each entry that is applied. Looking for flushes costs a second parsing of all commands.
func (r *rewind) note(log *raft.Log, flushes bool) {
	if e, err := fsm.DecodeEntry(log.Data); log.Type == raft.LogCommand && err == nil && e.Kind == fsm.Admin {
		r.admin = log.Index
	}
	if !flushes {
		return
	}
	begun, _ := flushesOf(log)
	for db := range database.Count {
		if begun.has(db) {
			r.flushBegin[db] = log.Index
		}
	}
}

// check returns errRewind, and lowers r.before, if a replay has gone too far. undone are the databases whose flushes
// are undone. base is the last entry of the snapshot with which the replay began: it may cover the entry sought.
func (r *rewind) check(past *archive.Replayer, base uint64, until archive.Moment, undone databaseSet) error {
	if past.Next != nil {
		begun, continued := flushesOf(past.Next)
		if r.flushing &^= begun; r.before == until.Before { // the first replay
			r.flushing = continued & undone
		}
	}
	before := base
	switch {
	case r.flushing != 0:
		for db := range database.Count {
			if r.flushing.has(db) {
				before = max(before, r.flushBegin[db])
			}
		}
	case until.Before == 0 && past.State.Clock() > until.AtMS:
		before = max(before, r.admin)
	default:
		return nil
	}
	if before == 0 || r.before > 0 && before >= r.before {
		return archive.ErrTooOld
	}
	*r = rewind{before: before, flushing: r.flushing}
	return errRewind
}

// databaseSet has a bit for each database.
type databaseSet uint64

const (
	firstDatabase databaseSet = 1
	allDatabases  databaseSet = 1<<database.Count - 1
)

func (s databaseSet) has(db int) bool { return s&(1<<db) != 0 }

// flushesOf returns the databases whose flush an entry begins, and those of which it has a later step (see
// execute.ClearCommand). A flush of all keys counts as one of database 0.
func flushesOf(log *raft.Log) (begun, continued databaseSet) {
	e, err := fsm.DecodeEntry(log.Data)
	if log.Type != raft.LogCommand || err != nil || e.Kind != fsm.Commands {
		return 0, 0
	}
	_ = fsm.EachCommand(e.Payload, func(args [][]byte) { // the state machine skips a malformed rest, too
		if !command.Is(args[0], "flushdb") && !command.Is(args[0], "flushall") {
			return
		}
		if len(args) != 3 {
			begun |= firstDatabase
			return
		}
		switch db, err := strconv.ParseUint(string(args[1]), 10, 8); {
		case err != nil || db >= database.Count:
		case string(args[2]) == "0":
			begun |= 1 << db
		default:
			continued |= 1 << db
		}
	})
	return begun, continued
}
