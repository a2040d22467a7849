package store

import (
	"strings"

	"raftkv/kv/platform/sorted"
	"raftkv/kv/redis/collection"
)

// Hash fields expire like keys: a field is invisible once the log's clock reaches its deadline, and each log entry
// removes a bounded number of expired fields. The record of a hash holds its first and its last deadline; the key
// expires with the last one. The index of field expiries is derived from the records, so snapshots and migrations need
// not carry it.

// fieldExpiry is an index entry: the earliest field deadline of a hash.
type fieldExpiry struct {
	at  int64
	key string
}

func (l fieldExpiry) before(m fieldExpiry) bool { return l.at < m.at || l.at == m.at && l.key < m.key }

func newFieldExpiries() sorted.Set[fieldExpiry] {
	return sorted.New(fieldExpiry.before)
}

// fieldTimes returns the deadlines of the first and the last field of a hash; 0 means never.
func (r record) fieldTimes() (first, end int64) {
	if r.kind() != Hash {
		return 0, 0
	}
	return collection.ExpiryTimes(bytesOf(r.value()))
}

// expiredAt is Item.ExpiredAt for a record.
func (r record) expiredAt(clock int64) bool {
	_, end := r.fieldTimes()
	return isDue(r.expireAt(), clock) || isDue(end, clock)
}

func isDue(at, clock int64) bool { return at != 0 && at <= clock }

// ExpiredAt reports whether the key has expired at a time, by its own deadline or by those of all its fields.
func (it Item) ExpiredAt(clock int64) bool {
	_, end := it.fieldTimes()
	return isDue(it.ExpireAt, clock) || isDue(end, clock)
}

// KeyOutdated is Outdated for the readers of one key.
func (s *Store) KeyOutdated(key []byte, at int64) bool {
	slot, pos := position(key)
	r := s.trees[treeOf(slot)].get(pos).find(key) // Get would count as a use
	if r == "" || s.expired(r) {
		return false
	}
	firstField, _ := r.fieldTimes()
	return isDue(r.expireAt(), at) || isDue(firstField, at)
}

// FirstFieldExpiry returns the earliest field deadline of a hash, which may have passed, or 0 if there is none.
func (it Item) FirstFieldExpiry() int64 {
	first, _ := it.fieldTimes()
	return first
}

func (it Item) fieldTimes() (first, end int64) {
	if it.Kind != Hash {
		return 0, 0
	}
	return collection.ExpiryTimes(it.Value)
}

func (s *Store) addFieldExpiry(r record) {
	if first, _ := r.fieldTimes(); first != 0 {
		s.fieldExpiries.Set(fieldExpiry{first, strings.Clone(r.key())}) // the record's block may be freed
	}
}

func (s *Store) dropFieldExpiry(r record) {
	if first, _ := r.fieldTimes(); first != 0 {
		s.fieldExpiries.Delete(fieldExpiry{first, r.key()})
	}
}

// HasExpiredFields reports whether ExpireFields has work to do.
func (s *Store) HasExpiredFields() bool {
	l, ok := s.fieldExpiries.Min()
	return ok && l.at <= s.clock
}

// ExpireFields removes expired fields until the work done reaches most, and returns the number of keys that it deleted.
// A field counts 1, and so does each KiB of a field name and of a rewritten record. A hash keeps its version, because
// no client wrote it.
func (s *Store) ExpireFields(most int) (keys int) {
	for most > 0 && s.HasExpiredFields() {
		l, _ := s.fieldExpiries.PopMin()
		key := []byte(l.key)
		slot, pos := position(key)
		if s.suspended.covers(slot) {
			s.suspended.fields = append(s.suspended.fields, l)
			continue
		}
		if t := s.trails[slot]; t != nil && t.mirror { // see holds
			t.heldKeys = append(t.heldKeys, key)
			continue
		}
		r := s.recordOf(key)
		if r == "" {
			continue
		}
		var left []byte
		if most -= 1 + r.valueLen()>>10; !s.expired(r) {
			hash := s.openHash(slot, r)
			most -= hash.Expire(s.clock, most)
			left = hash.Record()
		}
		if left == nil {
			s.Delete(key)
			keys++
			continue
		}
		s.put(slot, pos, key, left, Hash, r.expireAt(), r.version())
		if first, _ := collection.ExpiryTimes(left); first == l.at && most > 0 { // a corrupt hash: avoid an endless loop
			s.fieldExpiries.Delete(l)
		}
	}
	return keys
}

// recordOf returns the record of a key, even an expired one, or "".
func (s *Store) recordOf(key []byte) record {
	slot, pos := position(key)
	return s.trees[treeOf(slot)].get(pos).find(key)
}

func (s *Store) openHash(slot uint16, r record) *collection.Collection {
	return collection.Open(bytesOf(r.value()), Hash.Order(), func(id uint64) collection.Storage { return s.TreeNodes(TreeSlot(slot, bytesOf(r.value())), id) })
}

// expiredFieldsRevision is added to a ModRevision, so that it changes when a field expires and is not yet removed. The
// value is even, and far from any log index.
func (s *Store) expiredFieldsRevision(slot uint16, r record) uint64 {
	if first, _ := r.fieldTimes(); !isDue(first, s.clock) {
		return 0
	}
	return uint64(s.openHash(slot, r).CountExpired(s.clock)) * 0x9e3779b97f4a7c16 //nolint:gosec // a count
}
