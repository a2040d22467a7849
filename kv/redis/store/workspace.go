package store

// This file serves the workspaces of transactions, which are private stores with keys of other stores.

// SetClock sets the clock of a private store, also to an earlier time. It removes no expired keys.
func (s *Store) SetClock(clock int64) { s.clock = clock }

// AsOf returns the store as it was at an earlier time, for reading keys whose expiry has been suspended since. The result
// shares all data with s, and is valid until s changes.
func (s *Store) AsOf(clock int64) *Store {
	if clock >= s.clock {
		return s
	}
	past := *s
	past.clock = clock
	return &past
}

// LastTimeBeforeExpiry returns the latest time up to now at which readers would see the same keys and fields as at the
// store's clock. It is never before that clock.
func (s *Store) LastTimeBeforeExpiry(now int64) int64 {
	if len(s.suspended.fields) > 0 { // the later deadlines of these hashes are in no index
		return s.clock
	}
	if first, ok := s.fieldExpiries.Min(); ok {
		now = min(now, first.at-1)
	}
	if next, ok := s.deadlines.Ceiling(deadline{at: s.clock + 1}); ok {
		now = min(now, next.at-1)
	}
	return max(now, s.clock)
}

// SharedRecord is an immutable key with its value, which several stores can hold without a copy.
type SharedRecord struct{ r record }

// Share returns the record of a key for which Get has returned the item. It returns nil for a short record: that lies in a
// block with others, which the result would keep in memory.
func (s *Store) Share(key []byte, it Item) *SharedRecord {
	if recordLen(key, it.Value) <= longString {
		return nil
	}
	return &SharedRecord{s.recordOf(key)}
}

// InstallShared is Install for a private store. It must be called within WithoutUndo.
func (s *Store) InstallShared(shared *SharedRecord) {
	r := shared.r
	key := bytesOf(r.key())
	slot, pos := position(key)
	t := s.trees[treeOf(slot)]
	if t.get(pos) != "" { // rare: the key is there, or another with the same hash
		s.Install(key, bytesOf(r.value()), r.kind(), r.expireAt(), r.version())
		return
	}
	t.refs.set(pos, t.bytes.adopt(bytesOf(string(r))))
	if s.count(slot, r); r.expireAt() != 0 {
		s.addDeadline(r.expireAt(), pos)
	}
}
