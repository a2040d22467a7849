package collection

import (
	"slices"
	"sort"
)

// Pieces keeps the nodes of a collection but for the top ones.
type Pieces interface {
	// Piece returns a node, or nil if it is lost. A leaf never changes, a branch may when its piece is set.
	Piece(number uint64) []byte
	// SetPiece keeps a copy of a node.
	SetPiece(number uint64, node []byte)
	// DropPiece removes a node and, sooner or later, all below it.
	DropPiece(number uint64)
}

// Tree is a B+ tree of entries. Its top node lies in the record of the key.
type Tree struct {
	order Order
	count int
	top   node
	home  *home
}

// home is where the trees of one collection have their pieces.
type home struct {
	Home
	next uint64 // number of the next new piece
}

func (h *home) add(n node) uint64 {
	h.next++
	h.SetPiece(h.next, n)
	return h.next
}

func (h *home) node(number uint64) node {
	if n := h.Piece(number); len(n) > 0 {
		return n
	}
	return emptyLeaf // lost: whoever keeps the pieces knows
}

// Len returns the number of entries.
func (t *Tree) Len() int { return t.count }

// loose tells whether the entries are as they came.
func (t *Tree) loose() bool { return t.order == Hashed && t.top.height() == 0 }

// Get returns the value of a key.
func (t *Tree) Get(key []byte) (value []byte, found bool) {
	leaf := t.top
	if t.Large() {
		p := t.order.probe(key)
		leaf = t.wayTo(make(way, 0, usualHeight), &p).leaf().node
	}
	_, value, _, found = leaf.search(key) // it costs less than to hash each key
	return value, found
}

// search looks through a leaf, in whichever order it is.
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

// find returns the offset of the first entry of a leaf that does not sort before p, and whether it is p.
func (n node) find(o Order, p *probe) (at int, found bool) {
	all := make([]int32, 0, 128) // few keys are compared, and hashed for that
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

// Rank returns how many entries sort before key, and whether it is there.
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
	w := t.wayTo(make(way, 0, usualHeight), p)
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

// At returns the entry at a place, which must exist.
func (t *Tree) At(place int) (key, value []byte) {
	t.From(place, func(k, v []byte) bool {
		key, value = k, v
		return false
	})
	return key, value
}

// offset returns where the entry at a place of a leaf begins.
func (n node) offset(place int) int {
	at := 1
	for range place {
		_, _, at = n.entry(at)
	}
	return at
}

// From calls fn for the entries from a place on until it returns false.
func (t *Tree) From(place int, fn func(key, value []byte) bool) {
	if place < t.count {
		t.from(t.first(), max(place, 0), fn)
	}
}

func (t *Tree) from(s step, place int, fn func(key, value []byte) bool) bool {
	n := s.node
	if n.height() == 0 {
		for at := n.offset(place); at < len(n); {
			key, value, next := n.entry(at)
			if !fn(key, value) {
				return false
			}
			at = next
		}
		return true
	}
	at, before := t.kidOf(s, place)
	for s.at, place = at, place-before; s.at < len(n); _, s.at = n.kid(s.at) {
		if !t.from(t.down(s), place, fn) {
			return false
		}
		place = 0
	}
	return true
}

// Back calls fn for the entries from a place on backwards until it returns false.
func (t *Tree) Back(place int, fn func(key, value []byte) bool) {
	if place >= 0 && t.count > 0 {
		t.back(t.first(), min(place, t.count-1), fn)
	}
}

func (t *Tree) back(s step, place int, fn func(key, value []byte) bool) bool {
	n := s.node
	if n.height() == 0 {
		offsets := make([]int, 0, 64)
		for at := 1; at < len(n) && len(offsets) <= place; {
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
	for { // most who go back want few entries
		var before int
		s.at, before = t.kidOf(s, place)
		if below := t.down(s); !t.back(below, min(place-before, below.count-1), fn) {
			return false
		}
		if place = before - 1; place < 0 {
			return true
		}
	}
}

// pieces calls fn for the pieces right below a node.
func (n node) pieces(fn func(number uint64)) {
	if len(n) == 0 || n.height() == 0 {
		return
	}
	for at := 1; at < len(n); {
		var k kid
		k, at = n.kid(at)
		fn(k.piece)
	}
}
