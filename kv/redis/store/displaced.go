package store

import (
	"strings"

	"raftkv/kv/redis/collection"
	"raftkv/shard"
)

// The tree nodes of a large collection are stored in the slot of its key, so that they migrate together. A rename to
// another slot would have to move all nodes. Instead the collection becomes displaced: the nodes stay, and its record
// names their slot.
//
// Invariant: no slot leaves the group while a collection is displaced. Rename displaces none during a migration, and a
// migration calls Relocate before it copies anything.

// TreeSlot returns the slot that holds the tree nodes of a collection, given its record and the slot of its key.
func TreeSlot(slot uint16, record []byte) uint16 {
	if other, displaced := collection.Displacement(record); displaced {
		return other % shard.Slots
	}
	return slot
}

func (r record) displaced() bool {
	_, is := collection.Displacement(bytesOf(r.value()))
	return is && r.kind() != String && r.kind() != treeNode
}

// Rename moves a collection to another key. Its cost does not depend on the number of elements, unless the keys are in
// different slots and a migration is in progress.
func (s *Store) Rename(from, to []byte) {
	it, _ := s.Get(from)
	slot, pos := position(to)
	value := it.Value
	switch treeSlot := TreeSlot(shard.Slot(from), value); {
	case treeSlot == slot:
		value = collection.InPlace(value)
	case len(s.migrations) == 0:
		value = collection.Displace(value, treeSlot)
	default:
		value = s.moveTreeNodes(value, treeSlot, slot)
	}
	if old := s.put(slot, pos, to, value, it.Kind, it.ExpireAt, s.nextVersion(slot)); old != "" {
		s.dropChildren(slot, old)
	}
	s.remove(it.Kind, from) // keeps the tree nodes
}

// moveTreeNodes moves the nodes of a collection to another slot, and returns its new record. Each node is removed as
// soon as it is copied, so the move needs no memory for a second collection.
func (s *Store) moveTreeNodes(record []byte, from, to uint16) []byte {
	id, _, _ := collection.Roots(record)
	return collection.Copy(record, consumingNodes{s.TreeNodes(from, id)}, s.TreeNodes(to, 0))
}

// consumingNodes removes each node as it is read.
type consumingNodes struct{ *TreeNodes }

func (p consumingNodes) Node(number uint64) []byte {
	node := p.TreeNodes.Node(number)
	p.remove(number)
	return node
}

// Displaced returns how many collections are displaced.
func (s *Store) Displaced() int { return s.displaced.Len() }

// Relocate moves the nodes of displaced collections into the slots of their keys, one whole collection at a time, until
// it has moved the given number of bytes. Clients see no change, so versions stay and the observer is not notified.
func (s *Store) Relocate(bytes int) {
	observer := s.observer
	s.observer = nil
	for bytes > 0 && s.Displaced() > 0 {
		name, _ := s.displaced.PopMin()
		key := []byte(name)
		slot, pos := position(key)
		r := s.recordOf(key)
		old := bytesOf(r.value())
		id, _, _ := collection.Roots(old)
		from := TreeSlot(slot, old)
		collection.EachNode(old, s.TreeNodes(from, id), func(_ uint64, node []byte) bool {
			bytes -= len(node)
			return true
		})
		s.put(slot, pos, key, s.moveTreeNodes(old, from, slot), r.kind(), r.expireAt(), r.version())
	}
	s.observer = observer
}

// indexKey adds a key's record to the secondary indexes: field expiries and displaced collections.
func (s *Store) indexKey(r record) {
	s.addFieldExpiry(r)
	if r.displaced() {
		s.displaced.Set(strings.Clone(r.key())) // the record's block may be freed
	}
}

// unindexKey is the reverse of indexKey.
func (s *Store) unindexKey(r record) {
	s.dropFieldExpiry(r)
	if r.displaced() {
		s.displaced.Delete(r.key())
	}
}
