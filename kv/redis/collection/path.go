package collection

import (
	"encoding/binary"
	"math/bits"
)

// treePath is the sequence of nodes from the root to a leaf.
type treePath []step

// typicalHeight is the height of a tree with a billion short entries.
const typicalHeight = 6

// step is one node on a treePath.
type step struct {
	node   node
	number uint64 // node number; 0 for the root
	count  int    // entries in the subtree
	at     int    // in a branch: offset of the child that the path continues with
}

func (w treePath) leaf() *step { return &w[len(w)-1] }

// rootStep returns the first step of every path.
func (t *Tree) rootStep() step { return step{node: t.root, count: t.count} }

// down returns the step for the child that s selects.
func (t *Tree) down(s step) step {
	k, _ := s.node.child(s.at)
	return step{node: t.nodes.node(k.number), number: k.number, count: k.count}
}

// pathTo appends the path to the leaf in which p belongs.
func (t *Tree) pathTo(w treePath, p *probe) treePath {
	s, skips := t.rootStep(), t.rootIndex()
	for s.node.height() > 0 {
		s.at = s.node.childFor(t.order, p, skips.start(p.head))
		w = append(w, s)
		k, _ := s.node.child(s.at)
		s = step{number: k.number, count: k.count}
		s.node, skips = t.nodes.indexed(k.number)
	}
	return append(w, s)
}

// pathToPosition appends the path to the leaf that holds the entry at a position. It also returns the number of entries
// before that leaf.
func (t *Tree) pathToPosition(w treePath, pos int) (_ treePath, rank int) {
	s := t.rootStep()
	for ; s.node.height() > 0; s = t.down(s) {
		var before int
		s.at, before = t.childAt(s, pos-rank)
		w, rank = append(w, s), rank+before
	}
	return append(w, s), rank
}

// rank returns the number of entries before the leaf.
func (w treePath) rank() (rank int) {
	for _, s := range w {
		for at := 1; at < s.at; {
			var k child
			k, at = s.node.child(at)
			rank += k.count
		}
	}
	return rank
}

// childFor returns the offset of the child in whose subtree p belongs. The search begins with the child at an offset.
func (n node) childFor(o Order, p *probe, at int) int {
	_, next := n.child(at)
	for {
		if at, next = n.skipChildren(at, next, p.head); next >= len(n) {
			return at
		}
		k, after := n.child(next)
		if !p.atOrAfter(o, k.separator) {
			return at
		}
		at, next = next, after
	}
}

// skipChildren is the fast path of childFor. It advances while the first 8 bytes of the next child's separator sort
// before head. It decodes the uvarints without branching on their lengths, which the CPU would mispredict.
func (n node) skipChildren(at, next int, head uint64) (_, _ int) {
	for next+18 <= len(n) {
		ends := ^binary.LittleEndian.Uint64(n[next:]) & 0x8080808080808080 // the last byte of each uvarint
		ends &= ends - 1
		from := next + bits.TrailingZeros64(ends)/8 + 2
		length := int(n[from-1])
		unused := 64 - 8*uint(min(length, 8)) //nolint:gosec // a byte
		if ends == 0 || length >= 0x80 || binary.BigEndian.Uint64(n[from:])>>unused >= head>>unused {
			break
		}
		at, next = next, from+length
	}
	return at, next
}

// childAt returns the offset of the child whose subtree holds the entry at a position, and the number of entries in the
// children before it.
func (t *Tree) childAt(s step, pos int) (at, before int) {
	n := s.node
	if t.order == Listed && pos > s.count/2 && len(n) > 1 { // scan from the nearer end of a list
		for at, before = len(n), s.count; at > 1 && before > pos; {
			at = n.prevListChild(at)
			k, _ := n.child(at)
			before -= k.count
		}
		return at, before
	}
	for at = 1; ; {
		_, next := n.field(at)
		count, next := n.field(next)
		if _, next = n.separator(next); next == len(n) || pos < before+count {
			return at, before
		}
		at, before = next, before+count
	}
}
