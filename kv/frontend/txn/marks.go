package txn

import (
	"slices"

	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// Marks records the revisions of keys that were read from a local replica, so that they can be validated after a read
// index, as in confirm. The methods that take a store must be called inside routing.View.
type Marks struct {
	index  uint64
	checks []keyCheck
}

// Add records keys. All calls up to Reset must be in the same View.
func (m *Marks) Add(st *store.Store, keys [][]byte) {
	m.index = st.Index()
	for _, key := range keys {
		check := keyCheck{Watch: command.Watch{Key: key, Mark: st.ModRevision(key)}}
		if check.Missing = check.Mark == 0; check.Missing {
			check.DeleteMark = st.DeleteMark(key)
		}
		m.checks = append(m.checks, check)
	}
}

// Unchanged reports whether no key has changed since Add, and none is locked.
func (m *Marks) Unchanged(g routing.Group, st *store.Store, locks *fsm.Locks) bool {
	locked := locks != nil && slices.ContainsFunc(m.checks, func(c keyCheck) bool { return locks.Has(shard.Slot(c.Key)) })
	return !locked && (st.Index() == m.index || (&readRequest{Checks: m.checks}).unchanged(g, st))
}

// Reset forgets all keys, and keeps the memory for a usual pipeline.
func (m *Marks) Reset() {
	clear(m.checks)
	if m.checks = m.checks[:0]; cap(m.checks) > 256 {
		m.checks = nil
	}
}
