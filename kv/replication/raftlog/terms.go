package raftlog

import (
	"errors"
	"sort"

	"github.com/hashicorp/raft"

	"raftkv/kv/wire"
)

// terms records the index at which each term starts in the log, oldest first. It is not safe for concurrent use.
type terms []wire.TermStart

func (t *terms) add(log *raft.Log) {
	if n := len(*t); n == 0 || (*t)[n-1].Term != log.Term {
		*t = append(*t, wire.TermStart{From: log.Index, Term: log.Term})
	}
}

// appended notes new entries. Nearly always all are of the last one's term.
func (t *terms) appended(logs []*raft.Log) {
	if n := len(*t); n > 0 && (*t)[n-1].Term == logs[len(logs)-1].Term {
		return
	}
	for _, log := range logs {
		t.add(log)
	}
}

// from returns the terms that start at index or later.
func (t *terms) from(index uint64) terms {
	return (*t)[sort.Search(len(*t), func(i int) bool { return (*t)[i].From >= index }):]
}

// trim drops the terms outside first..last.
func (t *terms) trim(first, last uint64) {
	all := *t
	for len(all) > 0 && all[len(all)-1].From > last {
		all = all[:len(all)-1]
	}
	for len(all) > 1 && all[1].From <= first {
		all = all[1:]
	}
	if len(all) > 0 {
		all[0].From = max(all[0].From, first)
	}
	*t = all
}

// Terms returns where the last five terms start, oldest first.
const shownTerms = 5

// Terms returns in which terms the newest entries were written, oldest first: the last five.
func (l *Log) Terms() []wire.TermStart {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return append([]wire.TermStart{}, l.terms[max(0, len(l.terms)-shownTerms):]...)
}

// DiscardIfDiverged deletes the log if its entry at the newest snapshot's index has a different term than the snapshot.
// That happens if the process died after installing a leader's snapshot, before it deleted its diverged log. Call it
// after Check.
func (l *Log) DiscardIfDiverged(index, term uint64) error {
	var own raft.Log
	if err := l.GetLog(index, &own); errors.Is(err, raft.ErrLogNotFound) || err == nil && own.Term == term {
		return nil
	} else if err != nil {
		return err
	}
	return l.DeleteRange(l.Bounds())
}
