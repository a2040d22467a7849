package store

// absent is the mark of all keys that are not there, once MarkAbsent was called.
const absent = 0

// Mark returns a number that changes whenever key does, for WATCH: it tells the last change of a key that is
// there. Of one that is not, it tells no more than that, or, before MarkAbsent, the last deletion in the slot.
// The slot's era stands in the upper bits: indexes of different groups, which a slot may pass through, are not
// to be compared.
func (s *Store) Mark(key []byte) uint64 {
	slot, pos := position(key)
	r := s.trees[treeOf(slot)].get(pos).find(key)
	t := s.tally(slot)
	era := t.era << eraShift
	switch {
	case r != "" && !s.expired(r):
		return era + (r.changed()<<1 | 1) + s.markOfDue(slot, r)
	case s.gone != nil:
		return absent
	case r != "": // gone, but its removal is not counted as a deletion yet
		return era + max(t.deleted, r.changed())<<1
	}
	return era + t.deleted<<1
}

// goneKeys is into how many parts keys that have gone are divided, by their hashes.
const goneKeys = 1 << 12

// gone tells when keys were last there, as far as this copy of the state knows.
type gone struct {
	before uint64 // index: it knows of what has gone later
	last   [goneKeys]uint64
}

// MarkAbsent has Mark say the same of all keys that are not there. Who has read that a key is missing can go on if
// it is missing again; a client that may have seen what was there between asks Gone.
func (s *Store) MarkAbsent() {
	if s.gone == nil {
		s.gone = &gone{before: s.index}
	}
}

// Gone returns a number that changes whenever a key that is not there has come and gone. Seldom it changes by
// another key. Only numbers of the same copy of the state are to be compared.
func (s *Store) Gone(key []byte) uint64 {
	if s.gone == nil {
		return s.Mark(key)
	}
	slot, pos := position(key)
	last := max(s.gone.before, s.gone.last[pos%goneKeys])
	if r := s.trees[treeOf(slot)].get(pos).find(key); r != "" {
		last = max(last, r.changed()) // it has expired, or is there
	}
	return s.tally(slot).era<<eraShift + last
}

// wentAway notes that a record has gone.
func (s *Store) wentAway(pos uint64, r record) {
	if s.gone != nil {
		last := &s.gone.last[pos%goneKeys]
		*last = max(*last, r.changed())
	}
}
