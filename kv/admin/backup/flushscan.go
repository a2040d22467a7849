package backup

import (
	"slices"
	"strconv"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/command"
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
}

// flushScanner collects the flushes of a group, in the order of their beginning.
type flushScanner struct {
	group   uint32
	flushes []*groupFlush
	marks   [database.Count][]database.FlushMark // that wait for their flush
	latest  [database.Count]*groupFlush
}

func scanFlushes(past *archive.Replayer) ([]*groupFlush, error) {
	s := &flushScanner{group: past.Group}
	for {
		log, err := past.Skip()
		if log == nil {
			return s.flushes, err
		}
		s.add(log)
	}
}

// flushedBy returns the databases of whose flushes an entry has a step. A flush within a transaction is atomic, and does not count.
func flushedBy(log *raft.Log) (databases []int) {
	s := new(flushScanner)
	s.add(log)
	for _, f := range s.flushes {
		databases = append(databases, f.Database)
	}
	return databases
}

func (s *flushScanner) add(log *raft.Log) {
	e, err := fsm.DecodeEntry(log.Data)
	if log.Type != raft.LogCommand || err != nil || e.Kind != fsm.Commands {
		return
	}
	_ = fsm.EachCommand(e.Payload, func(args [][]byte) { // the state machine skips a malformed rest, too
		if mark, ok := database.ParseFlushMark(args); ok {
			s.marks[mark.Database] = append(s.marks[mark.Database], mark)
			return
		}
		db, begins, ok := parseFlushStep(args)
		if !ok {
			return
		}
		if begins || s.latest[db] == nil {
			f := &groupFlush{FlushMark: database.FlushMark{Database: db}, group: s.group, atMS: e.Clock}
			if begins {
				f.first, f.marks, s.marks[db] = log.Index, s.marks[db], nil
			}
			if len(f.marks) > 0 && !slices.ContainsFunc(f.marks, func(m database.FlushMark) bool { return m.ID != f.marks[0].ID }) {
				f.FlushMark = f.marks[0]
			}
			s.flushes, s.latest[db] = append(s.flushes, f), f
		}
		s.latest[db].last = log.Index
	})
}

// parseFlushStep reads a command of the log. A flush of all keys counts as one of database 0, the only one that spans groups.
func parseFlushStep(args [][]byte) (db int, begins, ok bool) {
	if !command.Is(args[0], "flushdb") && !command.Is(args[0], "flushall") {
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
