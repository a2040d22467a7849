package store

import (
	"raftkv/kv/redis/database"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// eraShift leaves 47 bits for an index in a version.
const eraShift = 48

// SetGate tells whether clients may see a slot, and since when the group owns it:
// era is different whenever the slot comes from another group. A hidden slot's keys are
// here and may be read and changed by their names; Len, Scan, Random and Clear pass
// them over.
func (s *Store) SetGate(slot uint16, hidden bool, era uint64) {
	t := s.mutableStats(slot)
	if t.hidden != hidden {
		if n := int(t.len); hidden {
			s.hidden += n
		} else {
			s.hidden -= n
		}
	}
	t.hidden, t.era = hidden, era
}

// Clear removes all keys but those of hidden slots. It takes no time for each
// key that goes, and some for each that stays.
func (s *Store) Clear() {
	s.flushDirty()
	old := s.trees
	for i := range s.trees {
		s.trees[i] = newTree()
	}
	s.deadlines = newDeadlines()
	s.fieldExpiries = newFieldExpiries()
	s.displaced.Clear()
	if s.deletions != nil {
		s.deletions.since = max(s.deletions.since, s.deletions.written)
	}
	s.len, s.hidden, s.collections, s.bytes = 0, 0, 0, 0
	for slot := range uint16(shard.Slots) {
		t := s.mutableStats(slot)
		if t.hidden {
			s.keep(slot, old[treeOf(slot)])
			s.keep(slot+TreeNodeSlots, old[treeOf(slot+TreeNodeSlots)])
			continue
		}
		t.len, t.dbKeys, t.dbExpiring, t.digest, t.deleted = 0, 0, 0, 0, s.index
		if s.stats(slot+TreeNodeSlots).len > 0 {
			nodeStats := s.mutableStats(slot + TreeNodeSlots)
			nodeStats.len, nodeStats.digest = 0, 0
		}
	}
	for _, t := range s.migrations {
		if !s.stats(t.slots[0].From()).hidden { // all its slots are in the same state
			t.clear(s.index)
		}
		s.bytes += t.bytes
	}
	if s.observer != nil {
		s.observer.RecordFlush(s.index)
	}
}

// ClearDatabase removes the keys of a database, as far as they are among the next count keys from cursor on;
// 0 is the beginning. It returns the cursor to go on with, 0 at the end, and how many bytes the keys had with
// their values. If nobody has other keys, all go at once.
func (s *Store) ClearDatabase(db int, cursor uint64, count int) (next uint64, bytes int) {
	if keys, _ := s.Database(db); cursor == 0 && keys == s.Len() {
		s.Clear()
		return 0, 0
	}
	slots := everything
	if db > 0 {
		slots = []shard.Range{{database.Slot(db), database.Slot(db)}}
	}
	return s.clearIn(slots, db, cursor, count)
}

func (s *Store) clearIn(slots []shard.Range, db int, cursor uint64, count int) (next uint64, bytes int) {
	var found [][]byte
	next = s.ScanIn(slots, cursor, count, func(key []byte, it Item) {
		if its, _ := database.Of(key); its == db {
			found = append(found, key)
			bytes += len(key) + len(it.Value)
		}
	})
	for _, key := range found {
		s.Delete(key)
	}
	return next, bytes
}

// ClearWholeDatabase is ClearDatabase for all keys. It looks only at slots that have keys of the database.
func (s *Store) ClearWholeDatabase(db int) {
	if keys, _ := s.Database(db); keys == s.Len() {
		s.Clear()
		return
	}
	var slots []shard.Range
	for slot := range uint16(shard.Slots) {
		if t := s.stats(slot); db == 0 && t.len > t.dbKeys || db > 0 && t.dbKeys > 0 && slot == database.Slot(db) {
			slots = append(slots, shard.Range{slot, slot})
		}
	}
	for cursor, more := uint64(0), true; more; more = cursor != 0 {
		cursor, _ = s.clearIn(slots, db, cursor, agreed.ClearedAtOnce)
	}
}

// keep takes a slot over from the tree that is given up.
func (s *Store) keep(slot uint16, old *tree) {
	if s.stats(slot).len == 0 {
		return
	}
	to := s.trees[treeOf(slot)]
	old.ascend(uint64(slot)<<hashBits, func(pos uint64, c chain) bool {
		if uint16(pos>>hashBits) != slot {
			return false
		}
		to.set(pos, c)
		for r := range c.each {
			if slot < TreeNodeSlots {
				s.len++
				s.hidden++
				s.collections += one(r.kind() != String)
				s.indexKey(r)
			}
			s.bytes += cost(r)
			if at := r.expireAt(); at != 0 {
				s.deadlines.Set(deadline{at, pos})
			}
		}
		return true
	})
}
