package store

// A transaction across groups is validated by one log entry and executed by a later one, at the time of the first. In
// between nothing may be removed from its slots.

// suspension holds the deadlines that became due in suspended slots. Like the indexes that they were taken from, it is
// derived from the records, so a snapshot need not carry it.
type suspension struct {
	has    func(slot uint16) bool // nil: no slot is suspended
	keys   []deadline
	fields []fieldExpiry
}

func (u *suspension) covers(slot uint16) bool {
	return u.has != nil && slot < TreeNodeSlots && u.has(slot)
}

// SuspendExpiry keeps the expired keys and fields of some slots in the store until the next call; nil names no slot.
// Readers do not see them, except within WithClock.
func (s *Store) SuspendExpiry(slots func(slot uint16) bool) {
	for _, d := range s.suspended.keys {
		s.deadlines.Set(d)
	}
	for _, f := range s.suspended.fields {
		s.fieldExpiries.Set(f)
	}
	s.suspended = suspension{has: slots}
}

// WithClock runs fn at an earlier time. fn must use only slots whose expiry has been suspended since then.
func (s *Store) WithClock(clock int64, fn func()) {
	now := s.clock
	s.clock = min(clock, now)
	fn()
	s.clock = now
}
