package store

// absentRevision is the ModRevision of every missing key after TrackDeletions.
const absentRevision = 0

// ModRevision returns a number that changes whenever key does. Optimistic concurrency control (WATCH, scripts) records
// it at a read and compares it at commit. Only equality is meaningful.
//
// For an existing key it encodes the log index of the last write. For a missing key it is absentRevision or, before
// TrackDeletions, encodes the last deletion in the slot. The upper bits hold the slot's era, because a slot may migrate
// between groups whose log indexes are unrelated.
func (s *Store) ModRevision(key []byte) uint64 {
	slot, pos := position(key)
	r := s.trees[treeOf(slot)].get(pos).find(key)
	t := s.stats(slot)
	era := t.era << eraShift
	switch {
	case r != "" && !s.expired(r):
		return era + (r.changed()<<1 | 1) + s.expiredFieldsRevision(slot, r)
	case s.deletions != nil:
		return absentRevision
	case r != "": // expired, but not yet removed
		return era + max(t.deleted, r.changed())<<1
	}
	return era + t.deleted<<1
}

// deletionBuckets is the number of hash buckets in a deletionTable.
const deletionBuckets = 1 << 12

// deletionTable holds, per hash bucket, the newest log index at which a since deleted key was written. It is local to a
// replica, and not part of the replicated state.
type deletionTable struct {
	since   uint64 // any key that was written up to this log index may have been deleted unnoticed
	written uint64 // log index of the newest write
	last    [deletionBuckets]uint64
}

// TrackDeletions gives all missing keys the same ModRevision. A transaction that found a key missing then commits if
// the key is still missing, whatever else was deleted in the slot. To detect that a key was created and deleted in
// between (the ABA problem), use DeleteRevision.
func (s *Store) TrackDeletions() {
	if s.deletions == nil {
		s.deletions = &deletionTable{since: s.index}
	}
}

// DeleteRevision returns a number that changes whenever a missing key has been created and deleted again. Rarely,
// another key in the same bucket changes it too. Only numbers from the same Store are comparable.
func (s *Store) DeleteRevision(key []byte) uint64 {
	if s.deletions == nil {
		return s.ModRevision(key)
	}
	slot, pos := position(key)
	last := max(s.deletions.since, s.deletions.last[pos%deletionBuckets])
	if r := s.trees[treeOf(slot)].get(pos).find(key); r != "" {
		last = max(last, r.changed()) // the key exists, or has expired
	}
	return s.stats(slot).era<<eraShift + last
}

// DeleteMark returns the argument of CreatedSince for a key that is missing now.
func (s *Store) DeleteMark(key []byte) uint64 {
	if s.deletions == nil {
		return s.ModRevision(key)
	}
	slot, _ := position(key)
	return s.stats(slot).era<<eraShift + s.index
}

// CreatedSince reports whether a key may have existed since DeleteMark returned mark. Unlike a comparison of two
// results of DeleteRevision, it ignores the deletion of keys that were written before the mark.
func (s *Store) CreatedSince(key []byte, mark uint64) bool {
	revision := s.DeleteRevision(key)
	if s.deletions == nil {
		return revision != mark
	}
	return revision > mark || revision>>eraShift != mark>>eraShift
}

// recordDeletion notes the removal of a record in the deletionTable.
func (s *Store) recordDeletion(pos uint64, r record) {
	if s.deletions != nil {
		last := &s.deletions.last[pos%deletionBuckets]
		*last = max(*last, r.changed())
	}
}
