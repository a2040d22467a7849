package collection

import (
	"slices"
	"sort"
)

// Pieces keeps the nodes of a collection but for the top ones. What it returns never changes.
type Pieces interface {
	// Piece returns a node, or nil if it is lost.
	Piece(number uint64) []byte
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
	Pieces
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
	if t.loose() {
		_, value, _, found = t.top.search(key)
		return value, found
	}
	p := t.order.probe(key)
	leaf, _ := t.leafFor(&p)
	_, value, _, found = leaf.search(key) // it costs less than to hash each key
	return value, found
}

// leafFor returns the leaf in which p belongs, and how many entries are before it.
func (t *Tree) leafFor(p *probe) (leaf node, rank int) {
	n := t.top
	for n.height() > 0 {
		k, _, before := n.kidFor(t.order, p)
		n, rank = t.home.node(k.piece), rank+before
	}
	return n, rank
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

// kidFor returns the kid of a branch below which p belongs, its offset, and how many entries are before it. Most of the
// time of large collections goes here, so it reads no more of a kid than it must.
func (n node) kidFor(o Order, p *probe) (found kid, at, before int) {
	at = 1
	first, next := n.kid(at)
	for count := first.count; next < len(n); {
		its, from := n.number(n.skip(next))
		separator, after := n.text(from)
		if !p.behind(o, separator) {
			break
		}
		before += count
		count, at, next = int(its), next, after //nolint:gosec // as in kid
	}
	found, _ = n.kid(at)
	return found, at, before
}

// kidOf returns the kid of a branch that has the entry at a place, its offset, and how many entries are before it.
func (n node) kidOf(place int) (found kid, at, before int) {
	at = 1
	found, next := n.kid(at)
	for next < len(n) && place >= before+found.count {
		before += found.count
		at = next
		found, next = n.kid(at)
	}
	return found, at, before
}

// Rank returns how many entries sort before key, and whether it is there.
func (t *Tree) Rank(key []byte) (rank int, found bool) {
	p := t.order.probe(key)
	return t.rank(&p)
}

// RankOfHash returns how many entries of a Hashed tree have a lower hash.
func (t *Tree) RankOfHash(hash uint64) int {
	rank, _ := t.rank(&probe{hash: hash})
	return rank
}

func (t *Tree) rank(p *probe) (rank int, found bool) {
	n, rank := t.leafFor(p)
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
		t.from(t.top, max(place, 0), fn)
	}
}

func (t *Tree) from(n node, place int, fn func(key, value []byte) bool) bool {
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
	for at := 1; at < len(n); {
		var k kid
		if k, at = n.kid(at); place >= k.count {
			place -= k.count
			continue
		}
		if !t.from(t.home.node(k.piece), place, fn) {
			return false
		}
		place = 0
	}
	return true
}

// Back calls fn for the entries from a place on backwards until it returns false.
func (t *Tree) Back(place int, fn func(key, value []byte) bool) {
	if place >= 0 && t.count > 0 {
		t.back(t.top, min(place, t.count-1), fn)
	}
}

func (t *Tree) back(n node, place int, fn func(key, value []byte) bool) bool {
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
		k, _, before := n.kidOf(place)
		if !t.back(t.home.node(k.piece), min(place-before, k.count-1), fn) {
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
