package collection

import (
	"slices"
	"sort"
)

// NodeStore holds all nodes of a collection except its roots, by node number.
type NodeStore interface {
	// Node returns a node, or nil if it is missing. The bytes of a leaf never change; SetNode may overwrite those of a
	// branch.
	Node(number uint64) []byte
	// SetNode stores a copy of a node.
	SetNode(number uint64, node []byte)
	// DropNode removes a node and, possibly later, its whole subtree.
	DropNode(number uint64)
}

// Tree is a counted B+ tree of key/value entries. Its root is stored in the record of the key.
type Tree struct {
	order Order
	count int
	root  node
	nodes *allocator

	// See skipindex.go. They make even reads unsafe for concurrent use.
	rootSkips    *SkipIndex
	rootSearches int
}

// allocator is the Storage that the trees of one collection share. It numbers their new nodes.
type allocator struct {
	Storage
	newest uint64 // number of the newest node
}

func (h *allocator) add(n node) uint64 {
	h.newest++
	h.SetNode(h.newest, n)
	return h.newest
}

func (h *allocator) node(number uint64) node {
	n, _ := h.indexed(number)
	return n
}

func (h *allocator) indexed(number uint64) (node, *SkipIndex) {
	n, skips := h.IndexedNode(number)
	if len(n) == 0 {
		return emptyLeaf, nil // reporting a missing node is up to the Storage
	}
	return n, skips
}

// Len returns the number of entries.
func (t *Tree) Len() int { return t.count }

// unsorted reports whether the entries are in insertion order.
func (t *Tree) unsorted() bool { return t.order == Hashed && t.root.height() == 0 }

// Get returns the value of a key.
func (t *Tree) Get(key []byte) (value []byte, found bool) {
	leaf := t.root
	if t.Large() {
		p := t.order.probe(key)
		leaf = t.pathTo(make(treePath, 0, typicalHeight), &p).leaf().node
	}
	_, value, _, found = leaf.search(key) // a linear scan is cheaper than hashing the keys
	return value, found
}

// search scans a leaf linearly, so it works for any order.
func (n node) search(key []byte) (at int, value []byte, next int, found bool) {
	for at := 1; at < len(n); {
		k, value, next := n.entry(at)
		if string(k) == string(key) {
			return at, value, next, true
		}
		at = next
	}
	return len(n), nil, len(n), false
}

// find returns the offset of the first entry of a sorted leaf that is not before p, and whether that entry equals p.
func (n node) find(o Order, p *probe) (at int, found bool) {
	all := make([]int32, 0, 128) // offsets for a binary search, which hashes only a few keys
	for at := 1; at < len(n); _, _, at = n.entry(at) {
		all = append(all, int32(at)) //nolint:gosec // records are shorter
	}
	i, found := sort.Find(len(all), func(i int) int {
		key, _ := n.text(int(all[i]))
		return -o.compare(key, p)
	})
	if i == len(all) {
		return len(n), false
	}
	return int(all[i]), found
}

// Rank returns the number of entries that sort before key, and whether key exists.
func (t *Tree) Rank(key []byte) (rank int, found bool) {
	p := t.order.probe(key)
	return t.rank(&p)
}

// RankOfHash returns how many entries of a Hashed tree have a lower hash.
func (t *Tree) RankOfHash(hash uint64) int {
	rank, _ := t.rank(&probe{head: hash})
	return rank
}

func (t *Tree) rank(p *probe) (rank int, found bool) {
	w := t.pathTo(make(treePath, 0, typicalHeight), p)
	n, rank := w.leaf().node, w.rank()
	for at := 1; at < len(n); {
		k, _, next := n.entry(at)
		if c := t.order.compare(k, p); c >= 0 {
			return rank, c == 0
		}
		rank++
		at = next
	}
	return rank, false
}

// At returns the entry at a zero-based position, which must exist.
func (t *Tree) At(pos int) (key, value []byte) {
	t.Ascend(pos, func(k, v []byte) bool {
		key, value = k, v
		return false
	})
	return key, value
}

// offset returns the byte offset of the entry at a position in a leaf.
func (n node) offset(pos int) int {
	at := 1
	for range pos {
		_, _, at = n.entry(at)
	}
	return at
}

// Ascend calls fn for the entries from a position upward until fn returns false.
func (t *Tree) Ascend(pos int, fn func(key, value []byte) bool) {
	if pos < t.count {
		t.ascend(t.rootStep(), max(pos, 0), fn)
	}
}

func (t *Tree) ascend(s step, pos int, fn func(key, value []byte) bool) bool {
	n := s.node
	if n.height() == 0 {
		for at := n.offset(pos); at < len(n); {
			key, value, next := n.entry(at)
			if !fn(key, value) {
				return false
			}
			at = next
		}
		return true
	}
	at, before := t.childAt(s, pos)
	for s.at, pos = at, pos-before; s.at < len(n); _, s.at = n.child(s.at) {
		if !t.ascend(t.down(s), pos, fn) {
			return false
		}
		pos = 0
	}
	return true
}

// Descend calls fn for the entries from a position downward until fn returns false.
func (t *Tree) Descend(pos int, fn func(key, value []byte) bool) {
	if pos >= 0 && t.count > 0 {
		t.descend(t.rootStep(), min(pos, t.count-1), fn)
	}
}

func (t *Tree) descend(s step, pos int, fn func(key, value []byte) bool) bool {
	n := s.node
	if n.height() == 0 {
		offsets := make([]int, 0, 64)
		for at := 1; at < len(n) && len(offsets) <= pos; {
			offsets = append(offsets, at)
			_, _, at = n.entry(at)
		}
		for _, at := range slices.Backward(offsets) {
			if key, value, _ := n.entry(at); !fn(key, value) {
				return false
			}
		}
		return true
	}
	for { // searches the branch again for each child: most callers want few entries
		var before int
		s.at, before = t.childAt(s, pos)
		if below := t.down(s); !t.descend(below, min(pos-before, below.count-1), fn) {
			return false
		}
		if pos = before - 1; pos < 0 {
			return true
		}
	}
}

// eachChild calls fn with the node number of each child.
func (n node) eachChild(fn func(number uint64)) {
	if len(n) == 0 || n.height() == 0 {
		return
	}
	for at := 1; at < len(n); {
		var k child
		k, at = n.child(at)
		fn(k.number)
	}
}
