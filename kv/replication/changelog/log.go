package changelog

import (
	"slices"
	"strings"
	"sync"

	"raftkv/kv"
	"raftkv/kv/redis/store"
)

// maxLogBytes bounds the size of a Log: about a minute of 5000 small writes a second.
const maxLogBytes = 16 << 20

// entryOverhead is the size of an entry without its key and value.
const entryOverhead = 120

// Log holds the newest changes of a group, in order. The state machine writes it, and any goroutine may read it. The
// zero value is disabled.
type Log struct {
	mu        sync.Mutex
	enabled   bool
	entries   []entry // never changed once they are here
	bytes     int
	discarded int    // bytes of the changes before entries, which its array still refers to
	compacted Offset // changes up to here have been discarded
	cleared   Offset // of the last FLUSHALL
	last      Offset
}

// entry is a change of a key, or a marker that slots have migrated. It is immutable once it is in a Log.
type entry struct {
	at      Offset
	change  kv.Change
	move    *Move // set in a marker
	movedIn bool
}

// Move identifies one attempt of a migration, by the numbers of package fsm.
type Move struct {
	Number, Attempt uint64
	From            uint32 // the source group; 0 in the source's own marker
}

// Enable starts recording the changes after at. It does nothing if the Log is enabled.
func (l *Log) Enable(at Offset) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.enabled {
		l.enabled, l.compacted, l.last = true, at, at
	}
}

// Reset discards all changes and continues at at, for a state that was replaced.
func (l *Log) Reset(at Offset) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries, l.bytes, l.compacted, l.last = nil, 0, at, at
}

// Disable discards all changes and stops recording.
func (l *Log) Disable() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.enabled, l.entries, l.bytes = false, nil, 0
}

// Enabled reports whether changes are recorded.
func (l *Log) Enabled() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.enabled
}

// RecordSet records that the entry at index has set a key. The strings are copied.
func (l *Log) RecordSet(index uint64, key, value string, kind store.Kind, expireAt int64) {
	both := strings.Join([]string{key, value}, "") // + does not copy if one of them is empty
	l.add(index, entry{change: setChange(both[:len(key)], both[len(key):], kind, expireAt)})
}

// setChange returns the change of a key that was written. A collection has its type instead of a value.
func setChange(key, value string, kind store.Kind, expireAt int64) kv.Change {
	if kind != store.String {
		return kv.Change{Kind: kv.ChangeSet, Key: key, Type: kind.String(), ExpireAtMS: expireAt}
	}
	return kv.Change{Kind: kv.ChangeSet, Key: key, Value: value, ExpireAtMS: expireAt}
}

// RecordDelete records that a key was deleted or has expired.
func (l *Log) RecordDelete(index uint64, key string, expired bool) {
	kind := kv.ChangeDelete
	if expired {
		kind = kv.ChangeExpire
	}
	l.add(index, entry{change: kv.Change{Kind: kind, Key: strings.Clone(key)}})
}

// RecordFlush records that all keys were deleted. Watches get a reset instead of one change for each key.
func (l *Log) RecordFlush(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries, l.bytes, l.last = nil, 0, l.next(index)
	l.compacted, l.cleared = l.last, l.last
}

// RecordMoveIn records that this group now serves the slots of a migration.
func (l *Log) RecordMoveIn(index uint64, m Move) { l.add(index, entry{move: &m, movedIn: true}) }

// RecordMoveOut records that this group has handed over the slots of a migration for good.
func (l *Log) RecordMoveOut(index uint64, m Move) { l.add(index, entry{move: &m}) }

// next returns the offset of the next change. mu must be held.
func (l *Log) next(index uint64) Offset {
	if index != l.last.Index {
		return Offset{index, 1}
	}
	return Offset{index, l.last.Nth + 1}
}

func (l *Log) add(index uint64, e entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.enabled {
		e.at = l.next(index)
		l.append(e)
	}
}

// append must be called with mu held.
func (l *Log) append(e entry) {
	l.last = e.at
	l.bytes += e.size()
	old := 0
	for ; l.bytes > maxLogBytes && old < len(l.entries); old++ {
		l.bytes -= l.entries[old].size()
		l.discarded += l.entries[old].size()
		l.compacted = l.entries[old].at
	}
	l.entries = l.entries[old:] // never shifted or cleared in place: readers hold subslices
	if l.discarded > maxLogBytes/4 {
		l.entries, l.discarded = slices.Clip(l.entries), 0 // so that append moves them to a new array
	}
	l.entries = append(l.entries, e)
}

func (e *entry) size() int { return entryOverhead + len(e.change.Key) + len(e.change.Value) }

// covers returns an error if a change after at has been discarded. mu must be held.
func (l *Log) covers(at Offset) error {
	switch {
	case l.enabled && at.Before(l.cleared):
		return errCleared
	case !l.enabled || at.Before(l.compacted):
		return errTooOld
	}
	return nil
}

// after returns up to n entries after at. It fails if any of them has been discarded.
func (l *Log) after(at Offset, n int) ([]entry, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.covers(at); err != nil {
		return nil, err
	}
	from, found := slices.BinarySearchFunc(l.entries, at, func(e entry, at Offset) int {
		switch {
		case e.at.Before(at):
			return -1
		case at.Before(e.at):
			return 1
		}
		return 0
	})
	if found {
		from++
	}
	to := min(len(l.entries), from+n)
	return l.entries[from:to:to], nil
}

// HasMoveOut reports whether the Log has the marker of RecordMoveOut for m.
func (l *Log) HasMoveOut(m Move) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.findMoveOut(m) != Offset{}
}

// moveOutAfter returns the offset of that marker, or zero. Like after, it fails if a change after at has been discarded,
// since the marker may be among them.
func (l *Log) moveOutAfter(at Offset, m Move) (Offset, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.findMoveOut(m), l.covers(at)
}

// findMoveOut must be called with mu held.
func (l *Log) findMoveOut(m Move) Offset {
	for i := len(l.entries) - 1; i >= 0; i-- {
		if e := &l.entries[i]; e.move != nil && !e.movedIn && e.move.Number == m.Number && e.move.Attempt == m.Attempt {
			return e.at
		}
	}
	return Offset{}
}
