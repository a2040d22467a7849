package store

import (
	"raftkv/kv/redis/database"
	"raftkv/shard"
)

// slotStats holds the statistics of one slot. They share a struct, and so a cache line, because a write updates most of
// them.
type slotStats struct {
	digest     uint64 // sum of the digests of its records
	maxVersion uint64 // see EnableVersions
	deleted    uint64 // index of the last deletion
	era        uint64 // see SetGate
	len        int32
	// dbKeys counts the keys that belong to the numbered database in this slot (package database), and dbExpiring those
	// of them with a deadline.
	dbKeys, dbExpiring int32
	hidden             bool // see SetGate
}

// add counts a record; n is 1 or -1.
func (t *slotStats) add(r record, n int32) {
	t.len += n
	if db, _ := database.Of(r.key()); db != 0 {
		t.dbKeys += n
		if r.expireAt() != 0 {
			t.dbExpiring += n
		}
	}
}

// partitionStats holds the slotStats of one partition. It is copy-on-write: views share it.
type partitionStats struct {
	epoch int32
	slots [slotsPerPartition]slotStats
}

// emptyPartitionStats is shared by all partitions that have had no write yet. Its epoch matches no store, so the first
// write copies it.
var emptyPartitionStats = &partitionStats{epoch: -1}

// slotStatsTable holds the statistics of all partitions.
type slotStatsTable [allTrees]*partitionStats

func (t *slotStatsTable) of(slot uint16) *slotStats {
	return &t[treeOf(slot)].slots[slot%slotsPerPartition]
}

// stats returns the statistics of a slot for reading.
func (s *Store) stats(slot uint16) *slotStats { return s.slotStats.of(slot) }

// mutableStats returns the statistics of a slot for writing. It copies them first if a view shares them.
func (s *Store) mutableStats(slot uint16) *slotStats {
	p := &s.slotStats[treeOf(slot)]
	if (*p).epoch != s.epoch {
		own := **p
		own.epoch = s.epoch
		*p = &own
	}
	return &(*p).slots[slot%slotsPerPartition]
}

// SlotLen returns the number of keys in a slot, counted as by Len.
func (s *Store) SlotLen(slot uint16) int { return int(s.stats(slot).len) }

// Database returns how many keys a database has, and about how many of them expire; both as Len and
// Expiring count. Database 0 has all keys that are in no other.
func (s *Store) Database(db int) (keys, expiring int) {
	if db > 0 {
		if t := s.stats(database.Slot(db)); !t.hidden {
			return int(t.dbKeys), int(t.dbExpiring)
		}
		return 0, 0
	}
	keys, expiring = s.Len(), s.Expiring()
	for db := 1; db < database.Count; db++ {
		k, e := s.Database(db)
		keys, expiring = keys-k, expiring-e
	}
	return keys, max(expiring, 0)
}

// SlotLens copies the number of keys of every slot, counted as by SlotLen.
func (s *Store) SlotLens(to *[shard.Slots]int32) {
	for slot := range to {
		to[slot] = s.stats(uint16(slot)).len
	}
}
