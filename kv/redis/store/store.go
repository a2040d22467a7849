// Package store is a group's key space in memory: an ordered, copy-on-write map
// from keys to values with expiry. It is deterministic and does no I/O, reads no
// clock and starts no goroutine: time and index come from the raft entry that
// is being applied.
//
// A Store is not safe for concurrent use: many readers or one writer. A View
// taken by Snapshot may be read beside anything.
package store

import (
	"cmp"
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"raftkv/kv/platform/sorted"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// Partitions is into how many parts the slots are divided. Slot s lies in partition s/256; a restore
// builds them in parallel.
const Partitions = 64

// allTrees are those of the partitions, and as many with the tree nodes of their collections.
const allTrees = 2 * Partitions

const slotsPerPartition = shard.Slots / Partitions

// recordOverhead estimates what a key costs beside its record, in bytes: its
// place in a tree that is two thirds full, and what blocks hold in vain.
const recordOverhead = 44

// deadlineOverhead estimates a key's place in the index of deadlines.
const deadlineOverhead = 24

// hashBits is the width of the hash behind the slot in a position.
const hashBits = 48

// Item is what the store has for a key. Value points into the store: it is
// immutable and may be kept.
type Item struct {
	Value    []byte
	Kind     Kind
	ExpireAt int64  // ms since the Unix epoch, 0: never
	Changed  uint64 // index of the entry that wrote it last
	Version  uint64 // see EnableVersions
}

// Store is a key space.
type Store struct {
	trees         [allTrees]*tree
	deadlines     sorted.Set[deadline]
	fieldExpiries sorted.Set[fieldExpiry] // of hashes whose fields have deadlines
	displaced     sorted.Set[string]      // keys of displaced collections
	suspended     suspension              // see SuspendExpiry
	slotStats     *slotStatsTable
	epoch         int32 // of the slotStats that no view shares

	migrations []*trail
	trails     map[uint16]*trail // the same, by slot

	clock  int64
	index  uint64
	len    int
	hidden int // of len
	// collections are the keys that hold no strings.
	collections int
	bytes       int64

	versions  bool           // see EnableVersions
	deletions *deletionTable // see TrackDeletions; nil: before

	lock *sync.Mutex // of deadlines, in a part; nil: nobody else changes them

	loadMissing func(key []byte) []byte // see Missing
	undo        undoLog                 // see Savepoint

	dirty        map[treeNodeID]*dirtyNode // nil: no write-back cache
	recentLeaves recentLeaves

	observer     Observer
	tracksAccess *atomic.Bool // see TrackAccess; nil: never
}

// Observer is told of all changes that clients can see, in order, with the index of the entry.
// Strings point into the store.
type Observer interface {
	RecordSet(index uint64, key, value string, kind Kind, expireAt int64)
	RecordDelete(index uint64, key string, expired bool)
	RecordFlush(index uint64)
}

// Observe has o told of what changes from now on; nil: nobody.
func (s *Store) Observe(o Observer) { s.observer = o }

// deadline says that some record at a position expires at a time.
type deadline struct {
	at       int64
	position uint64
}

func (d deadline) before(e deadline) bool {
	return d.at < e.at || d.at == e.at && d.position < e.position
}

// New returns an empty store.
func New() *Store {
	s := &Store{
		deadlines:     newDeadlines(),
		fieldExpiries: newFieldExpiries(),
		displaced:     sorted.New(cmp.Less[string]),
		slotStats:     new(slotStatsTable),
	}
	for i := range s.trees {
		s.trees[i], s.slotStats[i] = newTree(), emptyPartitionStats
	}
	return s
}

func newDeadlines() sorted.Set[deadline] {
	return sorted.New(deadline.before)
}

// position is where a key stands in the order of all keys: by slot, then by
// hash. Cursors of Scan are positions, so they need no state.
func position(key []byte) (slot uint16, pos uint64) {
	slot = shard.Slot(key)
	return slot, uint64(slot)<<hashBits | xxhash.Sum64(key)>>(64-hashBits)
}

// Advance begins a raft entry: clock is the leader's in ms, clamped so that time
// never goes back; index is the entry's. Up to MaxExpirePerEntry due keys are
// removed; it returns how many.
func (s *Store) Advance(clock int64, index uint64) (keys int) {
	s.clock = max(s.clock, clock)
	s.index = index
	for n := 0; n < agreed.MaxExpiredKeys; {
		d, ok := s.deadlines.Min()
		if !ok || d.at > s.clock {
			break
		}
		s.deadlines.PopMin()
		slot := uint16(d.position >> hashBits)
		if s.suspended.covers(slot) {
			s.suspended.keys = append(s.suspended.keys, d)
			continue
		}
		tree := s.trees[treeOf(slot)]
		c := tree.get(d.position)
		if s.holds(slot, c, d) {
			continue
		}
		var rest chain
		for r := range c.each {
			if r.expireAt() != d.at {
				rest += chain(r)
			}
		}
		tree.set(d.position, rest)
		for r := range c.each {
			if r.expireAt() == d.at {
				s.forget(slot, d.position, r, rest)
				n += 1 + s.dropChildren(slot, r)
				keys += one(slot < TreeNodeSlots)
			}
		}
	}
	return keys
}

// forget takes a record that has left its tree out of the counts, and leaves its
// traces; rest is what its position still holds.
func (s *Store) forget(slot uint16, pos uint64, r record, rest chain) {
	s.uncount(slot, r)
	if t := s.trails[slot]; t != nil {
		s.bytes += t.deleted(pos, r, rest, s.index)
	}
	if slot >= TreeNodeSlots {
		return
	}
	s.mutableStats(slot).deleted = s.index
	s.recordDeletion(pos, r)
	if s.observer != nil && !s.stats(slot).hidden {
		s.observer.RecordDelete(s.index, r.key(), s.expired(r))
	}
}

func (s *Store) count(slot uint16, r record) {
	t := s.mutableStats(slot)
	t.add(r, 1)
	t.digest += r.digest()
	s.bytes += cost(r)
	if slot >= TreeNodeSlots {
		return
	}
	s.len++
	s.collections += one(r.kind() != String)
	s.indexKey(r)
	if t.hidden {
		s.hidden++
	}
}

func (s *Store) uncount(slot uint16, r record) {
	t := s.mutableStats(slot)
	t.add(r, -1)
	t.digest -= r.digest()
	s.bytes -= cost(r)
	if slot >= TreeNodeSlots {
		return
	}
	s.len--
	s.collections -= one(r.kind() != String)
	s.unindexKey(r)
	if t.hidden {
		s.hidden--
	}
}

// cost estimates the memory of a record.
func cost(r record) int64 {
	n := int64(r.end()) + recordOverhead
	if r.expireAt() != 0 {
		n += deadlineOverhead
	}
	return n
}

// Clock returns the log's time in ms since the Unix epoch.
func (s *Store) Clock() int64 { return s.clock }

// Index returns the index of the last entry that Advance began.
func (s *Store) Index() uint64 { return s.index }

// Len returns the number of keys, those included that are due and not yet
// removed, but not those of hidden slots.
func (s *Store) Len() int { return s.len - s.hidden }

// Expiring returns about how many keys expire; those whose hashes collide and
// that expire at the same time count once.
func (s *Store) Expiring() int { return s.deadlines.Len() }

// IndexSizes returns the sizes of the indexes that are derived from the records. Deadlines that are due do not count:
// locks and migrations keep them aside, but a snapshot restores them into the indexes.
func (s *Store) IndexSizes() (deadlines, fieldExpiries, displaced int) {
	deadlines, fieldExpiries = s.deadlines.Len(), s.fieldExpiries.Len()
	s.deadlines.Scan(func(d deadline) bool {
		deadlines -= one(d.at <= s.clock)
		return d.at <= s.clock
	})
	s.fieldExpiries.Scan(func(f fieldExpiry) bool {
		fieldExpiries -= one(f.at <= s.clock)
		return f.at <= s.clock
	})
	return deadlines, fieldExpiries, s.displaced.Len()
}

// Bytes estimates the memory of the store.
func (s *Store) Bytes() int64 { return s.bytes }

func (s *Store) expired(r record) bool { return r.expiredAt(s.clock) }

// Get returns what key holds.
func (s *Store) Get(key []byte) (Item, bool) { return s.GetWithHint(key, Hint{}) }

// GetWithHint is Get, and does not search if the key is in what Prefetch has found, for this key or another.
func (s *Store) GetWithHint(key []byte, found Hint) (Item, bool) {
	r, pos := found.chain.find(key), found.pos
	if r == "" {
		var slot uint16
		slot, pos = position(key)
		r = s.trees[treeOf(slot)].get(pos).find(key)
	}
	if r == "" || s.expired(r) {
		return Item{}, false
	}
	s.touch(pos)
	return r.item(), true
}

// Set makes key hold value until expireAt (ms since the Unix epoch, 0: for
// ever). Both slices are copied. A deadline that has passed deletes the key.
func (s *Store) Set(key, value []byte, expireAt int64) {
	if expireAt != 0 && expireAt <= s.clock {
		s.Delete(key)
		return
	}
	slot, pos := position(key)
	old := s.put(slot, pos, key, value, String, expireAt, s.nextVersion(slot))
	if old != "" && old.kind() != String {
		s.dropChildren(slot, old)
	}
}

// Keep is Set for what a key of any kind holds. Of a collection it is the same one as before, if the key
// had one: nothing of that is dropped.
func (s *Store) Keep(key, value []byte, kind Kind, expireAt int64) {
	if kind == String {
		s.Set(key, value, expireAt)
		return
	}
	slot, pos := position(key)
	s.putCollection(slot, pos, key, value, kind, expireAt, s.nextVersion(slot))
	if expireAt != 0 && expireAt <= s.clock {
		s.Delete(key)
	}
}

func (s *Store) putCollection(slot uint16, pos uint64, key, value []byte, kind Kind, expireAt int64, version uint64) {
	old := s.put(slot, pos, key, value, kind, expireAt, version)
	if old != "" && s.expired(old) { // but not removed yet: what the key has now is another one
		s.dropChildren(slot, old)
	}
}

// Announce is the first half of Keep for a collection that has not expired: it notifies the observer, and returns the
// version of the change. One call of KeepAnnounced completes any number of them, before the store is used otherwise.
func (s *Store) Announce(key []byte, kind Kind, expireAt int64) (version uint64) {
	slot, pos := position(key)
	s.touch(pos)
	if s.observer != nil && !s.stats(slot).hidden {
		s.observer.RecordSet(s.index, string(key), "", kind, expireAt)
	}
	return s.nextVersion(slot)
}

// KeepAnnounced is the second half of Keep: it stores the record.
func (s *Store) KeepAnnounced(key, value []byte, kind Kind, expireAt int64, version uint64) {
	slot, pos := position(key)
	observer := s.observer
	s.observer = nil
	s.putCollection(slot, pos, key, value, kind, expireAt, version)
	s.observer = observer
}

// put is Set for any kind, deadline and version. It returns what was there.
func (s *Store) put(slot uint16, pos uint64, key, value []byte, kind Kind, expireAt int64, version uint64) (old record) {
	tree := s.trees[treeOf(slot)]
	r, before := tree.setRecord(pos, key, value, kind, expireAt, s.index, version)
	old = before.find(key)
	s.logUndo(kind, key, old)
	if s.deletions != nil {
		s.deletions.written = max(s.deletions.written, s.index)
	}
	var rest chain // the others of its position
	if len(before) > len(old) {
		rest = before.without(key)
		tree.set(pos, rest+chain(r))
	}
	if old != "" {
		s.uncount(slot, old)
		if at := old.expireAt(); at != 0 && at != expireAt {
			s.dropDeadline(at, pos, rest)
		}
	}
	s.count(slot, r)
	s.touch(pos)
	if expireAt != 0 {
		s.addDeadline(expireAt, pos)
	}
	if t := s.trails[slot]; t != nil {
		s.bytes += t.written(pos, r, old, rest)
	}
	if s.observer != nil && slot < TreeNodeSlots && !s.stats(slot).hidden {
		value := "" // of a collection, only its own commands tell
		if kind == String {
			value = r.value()
		}
		s.observer.RecordSet(s.index, r.key(), value, kind, expireAt)
	}
	return old
}

// Delete removes key and tells whether it was there.
func (s *Store) Delete(key []byte) bool {
	r := s.remove(String, key)
	if r == "" {
		return false
	}
	if r.kind() != String {
		slot, _ := position(key)
		s.dropChildren(slot, r)
	}
	return !s.expired(r)
}

// remove takes away a record, and nothing below it. Of kind only matters whether it is a tree node.
func (s *Store) remove(kind Kind, key []byte) record {
	slot, pos := positionOf(kind, key)
	tree := s.trees[treeOf(slot)]
	c := tree.get(pos)
	r := c.find(key)
	if r == "" {
		return ""
	}
	s.logUndo(kind, key, r)
	rest := c.without(key)
	tree.set(pos, rest)
	if at := r.expireAt(); at != 0 {
		s.dropDeadline(at, pos, rest)
	}
	s.forget(slot, pos, r, rest)
	return r
}

// dropDeadline takes a deadline out of the index unless another record of the
// chain shares it.
func (s *Store) dropDeadline(at int64, pos uint64, rest chain) {
	if rest.expiresAt(at) {
		return
	}
	if s.lock != nil {
		s.lock.Lock()
		defer s.lock.Unlock()
	}
	s.deadlines.Delete(deadline{at, pos})
}

func (s *Store) addDeadline(at int64, pos uint64) {
	if s.lock != nil {
		s.lock.Lock()
		defer s.lock.Unlock()
	}
	s.deadlines.Set(deadline{at, pos})
}

// NextDeadline returns the earliest expiry among the keys and fields that are physically
// there, be it due or not; false if none expires.
func (s *Store) NextDeadline() (int64, bool) {
	d, ok := s.deadlines.Min()
	if l, any := s.fieldExpiries.Min(); any && (!ok || l.at < d.at) {
		return l.at, true
	}
	return d.at, ok
}

// Outdated tells whether readers may see something that is due at a time. They do not see what is due by the store's own
// clock, though it may take many entries to remove it: the tree nodes of a large collection, for one.
func (s *Store) Outdated(at int64) bool {
	if l, any := s.fieldExpiries.Min(); any && l.at <= at { // it does not tell when the other fields of its hash are due
		return true
	}
	next, ok := s.deadlines.Ceiling(deadline{at: s.clock + 1})
	return ok && next.at <= at
}

// DeleteSlots removes keys of the slots from..to, in order, and the tree nodes of their collections. more is told of
// each one and says whether the next may go, too. It returns how many there were.
func (s *Store) DeleteSlots(from, to uint16, more func(key []byte, it Item) bool) int {
	type found struct {
		kind Kind
		key  []byte
	}
	s.flushDirty()
	var all []found
	going := true
	for slot := int(from); slot <= int(to) && going; slot++ {
		for _, slot := range [2]uint16{uint16(slot), uint16(slot) + TreeNodeSlots} {
			if s.stats(slot).len == 0 || !going {
				continue
			}
			s.trees[treeOf(slot)].ascendSlot(slot, func(r record) bool {
				all = append(all, found{r.kind(), bytesOf(r.key())})
				going = more(bytesOf(r.key()), r.item())
				return going
			})
		}
	}
	for _, f := range all {
		s.remove(f.kind, f.key)
	}
	return len(all)
}

func (s *Store) ascend(slot uint16, fn func(record) bool) {
	s.trees[treeOf(slot)].ascendSlot(slot, fn)
}
