package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/snapshot"
)

// If all copies of a group are damaged, recovery begins at the newest intact snapshot. It reads each later entry from any log or history in
// which that entry is intact, stops at the first one that is damaged everywhere, and describes the lost writes. In a boltdb
// log, a damaged page makes all entries below it in the B-tree unreadable.

// historyFolder is the part of a group's folder that package archive keeps.
const historyFolder = "history"

// position is that of an entry. No two entries of a group have the same one, and two logs with the same
// entry are the same up to there (Raft, "log matching").
type position struct{ index, term uint64 }

// salvage reconstructs a group from all folders that have a copy of it, damaged or not. It starts at the newest intact
// snapshot and applies the entries with valid checksums from any folder. The files of the history count too.
func salvage(dirs []string, group uint32, cluster string) (*Copy, error) {
	c := &Copy{Group: group, Dir: dirs[0]}
	newest, err := c.restoreSnapshot(dirs, cluster)
	if err != nil {
		return nil, err
	}
	here := position{c.Index, c.Term}
	known := true // to be committed
	var tracks []*logCursor
	for _, dir := range dirs {
		t := new(logCursor)
		var stop func()
		t.pull, stop = iter.Pull(raftlog.IntactEntries(dir, filepath.Join(dir, historyFolder, "wal")))
		defer stop()
		tracks = append(tracks, t)
	}
	state := c.State.NewReplay()
	for {
		next := (*logCursor)(nil)
		for _, t := range tracks {
			// Of two entries that follow the same one, only that of the higher term can be committed.
			if t.seek(here); t.follows(here, known) && (next == nil || t.entry.Term > next.entry.Term) {
				next = t
			}
		}
		if next == nil {
			break
		}
		here, known = position{next.entry.Index, next.entry.Term}, false
		if c.apply(state, next.entry); c.State.Err() != nil {
			return nil, c.State.Err()
		}
	}
	state.Flush()
	if c.Index == 0 {
		return nil, errEmpty
	}
	c.currentTerm = here.term
	if newest.Index > here.index {
		c.lost = lostEntries{last: position{newest.Index, newest.Term}, until: newest.At}
	}
	for _, t := range tracks {
		for ; t.entry != nil; t.next() {
			if t.entry.Term >= here.term { // a later leader has replaced the others
				c.lost.add(t.entry)
			}
		}
	}
	c.Missing = fmt.Sprintf("it goes on with what can be proved, up to entry %d", here.index)
	if c.lost.last.index > 0 {
		c.Missing += fmt.Sprintf("; what came then is missing, up to entry %d at least", c.lost.last.index)
	}
	return c, c.State.Err()
}

// restoreSnapshot restores the newest intact snapshot, or starts with an empty state. It returns the newest of all.
func (c *Copy) restoreSnapshot(dirs []string, cluster string) (newest snapshot.Info, _ error) {
	var all []snapshot.Info
	for _, dir := range dirs {
		infos, err := snapshot.Infos(filepath.Join(dir, "snapshots"))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return newest, err
		}
		archived, _ := snapshot.Infos(filepath.Join(dir, historyFolder, "snapshots")) // there may be no history
		all = slices.Concat(all, infos, archived)
	}
	slices.SortFunc(all, func(a, b snapshot.Info) int {
		return -cmp.Or(cmp.Compare(a.Index, b.Index), cmp.Compare(a.Term, b.Term))
	})
	for _, info := range all {
		newest = all[0]
		c.State = fsm.New(fsm.Options{Group: c.Group, Cluster: cluster})
		file, err := os.Open(info.Path)
		if err == nil && c.State.Restore(file) == nil {
			c.Index, c.Term = info.Index, info.Term
			return newest, nil
		}
	}
	c.State = fsm.New(fsm.Options{Group: c.Group, Cluster: cluster})
	return newest, nil
}

// logCursor iterates over the entries of one folder.
type logCursor struct {
	pull   func() (*raft.Log, bool)
	entry  *raft.Log // the next one; nil: there is none
	before position  // of the one before it
	begun  bool
}

func (t *logCursor) next() {
	if t.entry != nil {
		t.before = position{t.entry.Index, t.entry.Term}
	}
	t.entry, _ = t.pull()
}

// seek goes behind an entry.
func (t *logCursor) seek(here position) {
	if !t.begun {
		t.begun = true
		t.next()
	}
	for t.entry != nil && t.entry.Index <= here.index {
		t.next()
	}
}

// follows reports whether the cursor's next entry is the successor of here. If the folder lacks the preceding entry,
// the next one could belong to a diverged log. It cannot if here is committed, or if both have the same term, because a
// term's leader has one log.
func (t *logCursor) follows(here position, committed bool) bool {
	if t.entry == nil || t.entry.Index != here.index+1 || t.entry.Term < here.term {
		return false
	}
	return t.before == here || t.before.index < here.index && (committed || t.entry.Term == here.term)
}
