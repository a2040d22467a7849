package store

import "slices"

// undone is a record before it was changed.
type undone struct {
	kind Kind
	key  string
	was  record // "": none
}

// undoing is what Undo needs.
type undoing struct {
	on    bool
	list  []undone
	since int             // from where on each record is in list once
	noted map[string]bool // those that are, if list is long
}

const fewUndone = 16

// Undoable has the store remember how records are now that change from now on, and returns how many it has
// remembered before: Undo takes that.
func (s *Store) Undoable() int {
	u := &s.undo
	u.on, u.since = true, len(u.list)
	clear(u.noted)
	return u.since
}

// Undo takes back what has changed since Undoable returned n.
func (s *Store) Undo(n int) {
	s.AsBefore(func() {
		for _, u := range slices.Backward(s.undo.list[n:]) {
			key := []byte(u.key)
			slot, pos := positionOf(u.kind, key)
			if u.was == "" {
				s.remove(u.kind, key)
			} else {
				s.put(slot, pos, key, bytesOf(u.was.value()), u.was.kind(), u.was.expireAt(), u.was.version())
			}
		}
	})
	clear(s.undo.list[n:])
	s.undo.list = s.undo.list[:n]
	s.Undoable()
}

// Recycle removes all records, and forgets Undoable and Missing. For a few records that is much quicker than New.
func (s *Store) Recycle() {
	s.undo, s.missing = undoing{}, nil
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

// AsBefore has fn make changes that Undo does not take back.
func (s *Store) AsBefore(fn func()) {
	on := s.undo.on
	s.undo.on = false
	fn()
	s.undo.on = on
}

// note remembers how a record was, if it has not changed since Undoable.
func (s *Store) note(kind Kind, key []byte, was record) {
	u := &s.undo
	if !u.on || u.has(kind, key) {
		return
	}
	u.list = append(u.list, undone{kind, string(key), was})
	if n := len(u.list) - u.since; n == fewUndone {
		if u.noted == nil {
			u.noted = make(map[string]bool)
		}
		for _, x := range u.list[u.since:] {
			u.noted[nameOf(x.kind, x.key)] = true
		}
	} else if n > fewUndone {
		u.noted[nameOf(kind, string(key))] = true
	}
}

func (u *undoing) has(kind Kind, key []byte) bool {
	if len(u.list)-u.since >= fewUndone {
		return u.noted[nameOf(kind, string(key))]
	}
	return slices.ContainsFunc(u.list[u.since:], func(x undone) bool { return x.key == string(key) && (x.kind == piece) == (kind == piece) })
}

// nameOf tells the keys of pieces from those of users.
func nameOf(kind Kind, key string) string {
	if kind == piece {
		return "p" + key
	}
	return "k" + key
}
