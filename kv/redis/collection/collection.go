// Package collection stores lists, hashes, sets, sorted sets and streams as B+ trees of serialized nodes.
//
// A small collection is a single leaf inside the record of its key. A large one is a B+ tree whose branches count
// their elements; sorted sets and hashes with expiring fields have a second tree as an index. The root
// nodes are in the record of the key, and every other node is a record of its own in the store. Changing one element
// therefore rewrites one short record per tree level. And because nodes are ordinary records, copy-on-write snapshots,
// incremental slot migration, digests and memory accounting need no code for collections.
//
// The first tree is ordered by position in a list, by the hash of the member or field in a set or hash, and by score and then
// member in a sorted set. In a stream it has the entries by id, then groups, consumers and pending entries (package stream). The
// second tree has the scores by member of a large sorted set, or the deadlines of a hash's fields.
//
// Invariants:
//   - The encoding and the points at which nodes split and merge are a stored format. Replicas must produce identical
//     nodes, and snapshots and migrations carry them.
//   - Each child reference holds the number of entries in its subtree, so access by rank takes logarithmic time.
//   - A stored leaf is never modified in place, so replies may point into it.
//
// The package depends on neither the store nor the commands. Start with node.go (encoding) and tree.go (reads);
// write.go and balance.go change trees.
package collection

import (
	"encoding/binary"
	"slices"
)

// The first byte of a collection's record selects its format:
//
//	0  small: the entry count and a leaf
//	1  large: the collection ID (8 bytes), the number of the newest node, and for each tree
//	   the entry count and the length-prefixed root node
//	2  timed: a hash with field deadlines. Like large, but the two ExpiryTimes (8 bytes each) follow
//	   the ID. The ID is 0 while the hash has no stored nodes.
//	3  a chunk of such a hash, never stored under a key: like small, but each value begins with a deadline
//	4  displaced: the slot that holds the nodes (2 bytes) and a record of format 1 or 2 (see store.Rename)
//
// Numbers without a stated size are uvarints.
const (
	small      = 0
	large      = 1
	timed      = 2
	timedChunk = 3
	displaced  = 4
)

// Collection is the decoded record of a key, for the duration of one command.
type Collection struct {
	Main  Tree
	Index Tree // large sorted set: member to score; hash: see deadlines.go
	timed bool // Index holds field deadlines
	nodes allocator
	// prefix is the header of a displaced record. It is kept as long as the collection has stored nodes.
	prefix []byte
}

// Storage holds the nodes of one collection and supplies its ID.
type Storage interface {
	NodeStore
	ID() uint64
	// IndexedNode is Node that also returns the SkipIndex of a branch, if the storage keeps one.
	IndexedNode(number uint64) ([]byte, *SkipIndex)
	// SetCounts is SetNode for a branch whose SkipIndex stays valid.
	SetCounts(number uint64, branch []byte)
}

// Open decodes the record of a key; a nil record is an empty collection. at returns the Storage for a collection ID,
// where 0 stands for a collection that has no ID yet.
func Open(record []byte, main Order, at func(id uint64) Storage) *Collection {
	c := &Collection{Main: Tree{order: main, root: emptyLeaf}, Index: Tree{order: Hashed, root: emptyLeaf}}
	c.Main.nodes, c.Index.nodes = &c.nodes, &c.nodes
	id := uint64(0)
	r := node(InPlace(record))
	c.prefix = record[:len(record)-len(r)]
	switch {
	case len(r) == 0:
	case r[0] == small:
		count, next := r.number(1)
		c.Main.count = int(count)
		if next < len(r) {
			c.Main.root = r[next:]
		}
	case r[0] == large && len(r) > 9, r[0] == timed && len(r) > timedHeaderLen:
		id = binary.BigEndian.Uint64(r[1:])
		next := 9
		if r[0] == timed {
			c.timed, c.Index.order, next = true, Sorted, timedHeaderLen
		}
		c.nodes.newest, next = r.number(next)
		c.Main.read(r, &next)
		c.Index.read(r, &next)
	}
	c.nodes.Storage = at(id)
	return c
}

func (t *Tree) read(r node, at *int) {
	if *at >= len(r) {
		return
	}
	count, next := r.number(*at)
	root, next := r.text(next)
	if t.count, *at = int(count), next; len(root) > 0 {
		t.root = root
	}
}

// Record encodes the collection. It returns nil if the collection is empty.
func (c *Collection) Record() []byte {
	if len(c.prefix) > 0 && c.Main.count > 0 && (c.Main.Large() || c.Index.Large()) {
		return slices.Concat(c.prefix, c.record())
	}
	return c.record()
}

func (c *Collection) record() []byte {
	if c.Main.count == 0 {
		return nil
	}
	if c.Deadlines() > 0 {
		return c.timedRecord()
	}
	if c.Main.root.height() == 0 && c.Index.count == 0 {
		out := append(make([]byte, 0, len(c.Main.root)+4), small)
		return append(binary.AppendUvarint(out, uint64(c.Main.count)), c.Main.root...)
	}
	out := append(make([]byte, 0, len(c.Main.root)+len(c.Index.root)+32), large)
	out = binary.AppendUvarint(binary.BigEndian.AppendUint64(out, c.nodes.ID()), c.nodes.newest)
	out = c.Main.append(out)
	if c.Index.count > 0 {
		out = c.Index.append(out)
	}
	return out
}

func (t *Tree) append(out []byte) []byte {
	out = binary.AppendUvarint(out, uint64(t.count))
	return append(binary.AppendUvarint(out, uint64(len(t.root))), t.root...)
}

// Clear empties a tree.
func (t *Tree) Clear() { t.DeleteRange(0, t.count) }

// Large reports whether the tree has nodes below its root.
func (t *Tree) Large() bool { return t.root.height() > 0 }

// Roots returns the collection ID in a record, the number of its newest node, and the roots that have children.
func Roots(record []byte) (id, newest uint64, roots [][]byte) {
	if len(record) < 10 || record[0] == small {
		return 0, 0, nil
	}
	c := Open(record, Sorted, func(number uint64) Storage {
		id = number
		return emptyStorage{}
	})
	for _, t := range []*Tree{&c.Main, &c.Index} {
		if t.Large() {
			roots = append(roots, t.root)
		}
	}
	return id, c.nodes.newest, roots
}

// EachNode calls fn for all nodes below a record, in pre-order, until fn returns false. It returns false if fn
// stopped the walk.
func EachNode(record []byte, from NodeStore, fn func(number uint64, node []byte) bool) bool {
	_, _, roots := Roots(record)
	more := true
	var below func(number uint64)
	below = func(number uint64) {
		if more {
			n := from.Node(number)
			more = fn(number, n)
			EachChild(n, below)
		}
	}
	for _, root := range roots {
		EachChild(root, below)
	}
	return more
}

// Copy copies the nodes below a record to another Storage, and returns the record of the copy.
func Copy(record []byte, from NodeStore, to Storage) []byte {
	if _, _, roots := Roots(record); len(roots) == 0 {
		return InPlace(record)
	}
	EachNode(record, from, func(number uint64, n []byte) bool {
		to.SetNode(number, n)
		return true
	})
	out := slices.Clone(InPlace(record))
	binary.BigEndian.PutUint64(out[1:], to.ID())
	return out
}

// displacedHeaderLen is the length of the prefix of a displaced record.
const displacedHeaderLen = 3

// Displacement returns the slot that a displaced record names.
func Displacement(record []byte) (slot uint16, ok bool) {
	if len(record) <= displacedHeaderLen || record[0] != displaced {
		return 0, false
	}
	return binary.BigEndian.Uint16(record[1:]), true
}

// InPlace returns a record without its displacement header.
func InPlace(record []byte) []byte {
	if _, ok := Displacement(record); ok {
		return record[displacedHeaderLen:]
	}
	return record
}

// Displace returns a record that names the slot of its nodes. A record without nodes is returned unchanged.
func Displace(record []byte, slot uint16) []byte {
	if _, _, roots := Roots(record); len(roots) == 0 {
		return record
	}
	return append(binary.BigEndian.AppendUint16([]byte{displaced}, slot), InPlace(record)...)
}

// emptyStorage is a Storage without nodes.
type emptyStorage struct{}

func (emptyStorage) ID() uint64             { return 0 }
func (emptyStorage) Node(uint64) []byte     { return nil }
func (emptyStorage) SetNode(uint64, []byte) {}
func (emptyStorage) DropNode(uint64)        {}

func (emptyStorage) IndexedNode(uint64) ([]byte, *SkipIndex) { return nil, nil }
func (emptyStorage) SetCounts(uint64, []byte)                {}

// IsBranch reports whether a node has children.
func IsBranch(n []byte) bool { return len(n) > 0 && n[0] > 0 }

// EachChild calls fn with the node number of each child of n.
func EachChild(n []byte, fn func(number uint64)) { node(n).eachChild(fn) }

// Chunks splits a tree, in order, into chunks of about size bytes, and calls fn for each until it returns false. A
// chunk is the record of a small collection. It refers to no nodes, so it can leave the store, for example in a backup.
func (t *Tree) Chunks(size int, fn func(record []byte) bool) {
	splitIntoChunks(small, size, fn, func(add func(key, value []byte) bool) { t.Ascend(0, add) })
}

func splitIntoChunks(form byte, size int, fn func(record []byte) bool, each func(add func(key, value []byte) bool)) {
	count, entries := uint64(0), node{0}
	chunk := func() bool {
		record := append(binary.AppendUvarint(append(make([]byte, 0, len(entries)+8), form), count), entries...)
		count, entries = 0, entries[:1]
		return fn(record)
	}
	more := true
	each(func(key, value []byte) bool {
		if count > 0 && len(entries)+len(key)+len(value) > size {
			more = chunk()
		}
		entries = appendEntry(entries, key, value)
		count++
		return more
	})
	if more && count > 0 {
		chunk()
	}
}

// IsChunk reports whether a record has the format of a chunk: a single leaf.
func IsChunk(record []byte) bool { return isLeaf(small, record) }

func isLeaf(form byte, r node) bool {
	if len(r) < 2 || r[0] != form {
		return false
	}
	_, at := r.number(1)
	return at < len(r) && r[at] == 0
}

// EachInChunk calls fn for the entries of a chunk until it returns false.
func EachInChunk(chunk []byte, fn func(key, value []byte) bool) {
	c := Open(chunk, Listed, func(uint64) Storage { return emptyStorage{} })
	c.Main.Ascend(0, fn)
}
