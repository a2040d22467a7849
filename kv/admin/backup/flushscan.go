package backup

import (
	"slices"
	"strconv"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/database"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/fsm"
)

// groupFlush is one attempt to empty a database in one group. It may take many entries: see execute.ClearCommand.
type groupFlush struct {
	// The ID is empty if the client's command is unknown: an earlier release has written no mark, or two commands have met.
	database.FlushMark
	marks       []database.FlushMark // all since the group's previous flush
	group       uint32
	first, last uint64 // entries; first is 0 if it lies before the history
	atMS        int64  // of the first entry in the history
	atomic      bool   // it is a database.Flush
}

// flushScanner collects the flushes of a group, in the order of their beginning.
type flushScanner struct {
	group   uint32
	flushes []*groupFlush
	marks   [database.Count][]database.FlushMark // that wait for their flush
	latest  [database.Count]*groupFlush
	// prepared is the last step of two-phase commit. The next one applies its effects without naming them.
	prepared fsm.Step
}

func newFlushScanner(past *archive.Replayer) *flushScanner {
	return &flushScanner{group: past.Group, prepared: past.State.PreparedStep()}
}

func scanFlushes(past *archive.Replayer) ([]*groupFlush, error) {
	s := newFlushScanner(past)
	for {
		log, err := past.Skip()
		if log == nil {
			return withoutRefused(s.flushes), err
		}
		s.add(log)
	}
}

// withoutRefused removes each atomic flush that was repeated. It had no effect, so the writes after it belong in the backup.
func withoutRefused(flushes []*groupFlush) []*groupFlush {
	last := make(map[string]*groupFlush)
	for _, f := range flushes {
		last[f.ID] = f
	}
	return slices.DeleteFunc(flushes, func(f *groupFlush) bool { return f.atomic && last[f.ID] != f })
}

// flushedBy returns the databases of whose flushes the next entry has a step. A flush does not count if a backup before that entry
// undoes all of it: one within a transaction, or an atomic one of the whole cluster.
func flushedBy(past *archive.Replayer) (databases []int) {
	s := newFlushScanner(past)
	s.add(past.Next)
	for _, f := range s.flushes {
		if !f.atomic || !f.First || !f.AllSlots {
			databases = append(databases, f.Database)
		}
	}
	return databases
}

func (s *flushScanner) add(log *raft.Log) {
	e, err := fsm.DecodeLog(log)
	if log.Type != raft.LogCommand || err != nil {
		return
	}
	if e.Kind == fsm.Commands {
		_ = fsm.EachCommand(e.Payload, func(args [][]byte) { s.addCommand(args, log.Index, e.Clock) }) // the state machine skips a malformed rest
	}
	step, ok := archive.StepOf(log)
	if !ok || !step.ID.After(s.prepared.ID) {
		return
	}
	if effects := s.prepared.Effects; step.Committed.ID == s.prepared.ID && len(effects) == 1 && len(effects[0]) > 1 {
		s.addCommand(effects[0], log.Index, e.Clock)
	}
	s.prepared = step
}

func (s *flushScanner) addCommand(args [][]byte, index uint64, atMS int64) {
	if mark, ok := database.ParseFlushMark(args); ok {
		s.marks[mark.Database] = append(s.marks[mark.Database], mark)
		return
	}
	if f, ok := database.ParseFlush(args); ok {
		if f.ID != "" {
			marks := []database.FlushMark{f.FlushMark}
			s.flushes = append(s.flushes, &groupFlush{f.FlushMark, marks, s.group, index, index, atMS, true})
		}
		return
	}
	db, begins, ok := parseFlushStep(args)
	if !ok {
		return
	}
	if begins || s.latest[db] == nil {
		f := &groupFlush{FlushMark: database.FlushMark{Database: db}, group: s.group, atMS: atMS}
		if begins {
			f.first, f.marks, s.marks[db] = index, s.marks[db], nil
		}
		if len(f.marks) > 0 && !slices.ContainsFunc(f.marks, func(m database.FlushMark) bool { return m.ID != f.marks[0].ID }) {
			f.FlushMark = f.marks[0]
		}
		s.flushes, s.latest[db] = append(s.flushes, f), f
	}
	s.latest[db].last = index
}

// parseFlushStep reads a command of the log. A flush of all keys counts as one of database 0, the only one that spans groups.
func parseFlushStep(args [][]byte) (db int, begins, ok bool) {
	if !fsm.IsFlush(args) {
		return 0, false, false
	}
	if len(args) != 3 {
		return 0, true, true
	}
	db, err := strconv.Atoi(string(args[1]))
	return db, string(args[2]) == "0", err == nil && db >= 0 && db < database.Count
}

// sameCommand reports whether two attempts may belong to one client's command.
func (f *groupFlush) sameCommand(other *groupFlush) bool {
	return f == other || slices.ContainsFunc(f.marks, func(m database.FlushMark) bool {
		return slices.ContainsFunc(other.marks, func(o database.FlushMark) bool { return m.ID == o.ID })
	})
}
