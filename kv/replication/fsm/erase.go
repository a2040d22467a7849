package fsm

import (
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// eraseOptions are the options of erase.
type eraseOptions struct {
	sessions   bool
	tombstones bool // the migration change log keeps a tombstone for each key
}

// erase removes the keys of the slots and then their sessions, up to the work limit of one entry. It reports whether
// nothing is left.
func (s *state) erase(slots []shard.Range, what eraseOptions) (done bool) {
	left, freed := agreed.MaxErasedKeys, int64(0)
	for _, r := range slots {
		full := false
		room := agreed.MaxErasedBytes - freed
		s.store.DeleteSlots(r.From(), r.To(), func(key []byte, it store.Item) bool {
			cost := agreed.EraseCost(s.level, len(key), len(it.Value), it.ExpireAt != 0)
			left, room, freed = left-1, room-cost, freed+cost
			if what.tombstones {
				freed -= agreed.EraseCost(s.level, len(key), 8, false)
			}
			full = room <= 0 && s.level >= agreed.CollectionsLevel // earlier releases ignore this limit here
			return left > 0 && room > 0
		})
		if left <= 0 || full || freed >= agreed.MaxErasedBytes {
			return false
		}
	}
	for _, r := range slots {
		if !what.sessions {
			break
		}
		if left -= s.sessions.clear(r.From(), r.To(), left); left <= 0 {
			return false
		}
	}
	return true
}
