package store

import "slices"

// undoRecord is the before-image of a changed record.
type undoRecord struct {
	kind Kind
	key  string
	old  record // "": the record did not exist
}

// undoLog holds the before-images that RollbackTo restores.
type undoLog struct {
	on        bool
	records   []undoRecord
	savepoint int             // from this index on, each key occurs once in records, or twice if it is new
	logged    map[string]bool // the keys since the savepoint, once there are undoScanLimit
}

const undoScanLimit = 16

// Savepoint turns the undo log on, and returns a position in it for RollbackTo.
func (s *Store) Savepoint() int {
	u := &s.undo
	u.on, u.savepoint = true, len(u.records)
	clear(u.logged)
	return u.savepoint
}

// RollbackTo undoes all changes since Savepoint returned n.
func (s *Store) RollbackTo(n int) {
	s.WithoutUndo(func() {
		for _, u := range slices.Backward(s.undo.records[n:]) {
			key := []byte(u.key)
			slot, pos := positionOf(u.kind, key)
			if u.old == "" {
				s.remove(u.kind, key)
			} else {
				s.put(slot, pos, key, bytesOf(u.old.value()), u.old.kind(), u.old.expireAt(), u.old.version())
			}
		}
	})
	clear(s.undo.records[n:])
	s.undo.records = s.undo.records[:n]
	s.Savepoint()
}

// Reset removes all records, the undo log and the OnMissingNode callback. For a small store it is much faster than New.
func (s *Store) Reset() {
	s.undo, s.loadMissing = undoLog{}, nil
	var all []record
	for _, t := range s.trees {
		t.ascend(0, func(_ uint64, c chain) bool {
			all = slices.AppendSeq(all, c.each)
			return true
		})
	}
	for _, r := range all {
		s.remove(r.kind(), bytesOf(r.key()))
	}
}

// WithoutUndo runs fn with the undo log off, so that its changes survive a rollback.
func (s *Store) WithoutUndo(fn func()) {
	on := s.undo.on
	s.undo.on = false
	fn()
	s.undo.on = on
}

// logUndo saves the before-image of a record on its first change since the last savepoint.
func (s *Store) logUndo(kind Kind, key []byte, was record) {
	u := &s.undo
	if !u.on || u.has(kind, key) {
		return
	}
	u.records = append(u.records, undoRecord{kind, string(key), was})
	if n := len(u.records) - u.savepoint; n == undoScanLimit {
		if u.logged == nil {
			u.logged = make(map[string]bool)
		}
		for _, x := range u.records[u.savepoint:] {
			u.logged[undoKey(x.kind, x.key)] = true
		}
	} else if n > undoScanLimit && was != "" { // most new keys are written once, and a second record is harmless
		u.logged[undoKey(kind, string(key))] = true
	}
}

func (u *undoLog) has(kind Kind, key []byte) bool {
	if len(u.records)-u.savepoint >= undoScanLimit {
		return u.logged[undoKey(kind, string(key))]
	}
	return slices.ContainsFunc(u.records[u.savepoint:], func(x undoRecord) bool { return x.key == string(key) && (x.kind == treeNode) == (kind == treeNode) })
}

// undoKey prefixes a key so that tree nodes and user keys cannot collide.
func undoKey(kind Kind, key string) string {
	if kind == treeNode {
		return "p" + key
	}
	return "k" + key
}
