package store

import (
	"bytes"

	"raftkv/kv/redis/collection"
)

// This file is a write-back cache for the tree nodes of collections.
//
// Commands rewrite the same nodes again and again, such as branches and the ends of a list, and storing a node costs
// more than the rest of a command. So the newest version of a hot node is kept as a dirty node beside its stale record.
//
// Invariants:
//   - Reads of a node see the dirty version.
//   - All dirty nodes are flushed when the cache is full, and before anything reads the records directly, such as a
//     snapshot. The cache therefore never changes the replicated state.

// Limits on the number and the size of dirty nodes. Flushing a full cache takes about a millisecond.
const (
	maxDirtyNodes     = 1024
	maxDirtyNodeBytes = 2 << 10
)

// treeNodeID identifies a tree node within a store.
type treeNodeID struct {
	slot, id, number uint64
}

// dirtyNode is a tree node that is newer than its record.
type dirtyNode struct {
	node      []byte
	changed   uint64 // log index of the last write
	storedLen int    // length of the node in the record

	skips    *collection.SkipIndex // of a branch, or nil
	recounts int                   // consecutive writes that have changed only its counts
}

// indexAfter is the number of such writes from which a branch has an index. Most branches of a very large tree leave the cache sooner.
const indexAfter = 3

// recentLeaves has hashes of about the last 64 leaves that were written through. It is small, so that random writes to a large
// collection rarely hit it, and do not displace the branches from the cache.
type recentLeaves [64]uint16

// add notes a leaf, and reports whether it was probably noted already.
func (r *recentLeaves) add(leaf treeNodeID) (found bool) {
	const golden = 0x9e3779b97f4a7c15 // Fibonacci hashing: the upper bits are mixed best
	hash := ((leaf.slot*golden+leaf.id)*golden + leaf.number) * golden
	place, tag := &r[hash>>58], uint16(hash>>42) //nolint:gosec // any 16 bits
	found, *place = *place == tag, tag
	return found
}

// HasDirtyNodes reports whether the cache is in use.
func (s *Store) HasDirtyNodes() bool { return len(s.dirty) > 0 }

// EnableWriteBack turns the cache on. It must not be combined with Savepoint.
func (s *Store) EnableWriteBack() {
	if s.dirty == nil {
		s.dirty = make(map[treeNodeID]*dirtyNode)
	}
}

// flushDirty writes all dirty nodes to their records.
func (s *Store) flushDirty() {
	now := s.index
	for name, g := range s.dirty {
		s.index = g.changed
		s.TreeNodes(uint16(name.slot), name.id).put(name.number, g.node, 0) //nolint:gosec // it was one
	}
	s.index = now
}

// cacheWrite keeps a node in the cache. It returns false if the caller must write it through: a migration has to see
// every write, and a leaf is cached only if it was written lately, since most leaves are not written again soon.
func (p *TreeNodes) cacheWrite(number uint64, node []byte, onlyCounts bool) bool {
	s := p.store
	if s.dirty == nil || len(node) > maxDirtyNodeBytes || s.trails[p.slot+TreeNodeSlots] != nil {
		return false
	}
	g := s.dirty[p.nodeID(number)]
	if g == nil {
		if !collection.IsBranch(node) && !s.recentLeaves.add(p.nodeID(number)) {
			return false
		}
		r := p.record(&s.trees, number)
		if r == "" || r.expireAt() != 0 {
			return false
		}
		if len(s.dirty) >= maxDirtyNodes {
			s.flushDirty()
		}
		g = &dirtyNode{storedLen: r.valueLen()}
		s.dirty[p.nodeID(number)] = g
		s.bytes -= int64(g.storedLen)
	}
	s.bytes += int64(len(node) - len(g.node))
	if g.changed = s.index; collection.IsBranch(g.node) && len(node) == len(g.node) { // replies point into leaves only
		copy(g.node, node)
	} else {
		g.node = bytes.Clone(node)
	}
	g.recounts++
	if !onlyCounts {
		g.skips, g.recounts = nil, 0
	} else if g.recounts == indexAfter {
		g.skips = collection.NewSkipIndex(node)
	}
	return true
}

// discardDirty drops the cached version of a node whose record is about to be replaced or removed.
func (p *TreeNodes) discardDirty(number uint64) {
	if g := p.store.dirty[p.nodeID(number)]; g != nil {
		p.store.bytes -= int64(len(g.node) - g.storedLen)
		delete(p.store.dirty, p.nodeID(number))
	}
}

func (p *TreeNodes) nodeID(number uint64) treeNodeID {
	return treeNodeID{uint64(p.slot), p.ID(), number}
}
