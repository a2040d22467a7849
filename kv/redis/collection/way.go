package collection

import (
	"encoding/binary"
	"math/bits"
)

// A way leads from the top of a tree to a leaf.
type way []step

// usualHeight is that of trees with a billion short entries.
const usualHeight = 6

// step is a node on a way.
type step struct {
	node  node
	piece uint64 // 0: it is the top
	count int    // of the entries below it
	at    int    // in a branch: the offset of the kid with which the way goes on
}

func (w way) leaf() *step { return &w[len(w)-1] }

// first returns the step with which ways begin.
func (t *Tree) first() step { return step{node: t.top, count: t.count} }

// down returns the step that follows on a branch.
func (t *Tree) down(s step) step {
	k, _ := s.node.kid(s.at)
	return step{node: t.home.node(k.piece), piece: k.piece, count: k.count}
}

// wayTo appends the way to the leaf in which p belongs.
func (t *Tree) wayTo(w way, p *probe) way {
	s := t.first()
	for ; s.node.height() > 0; s = t.down(s) {
		s.at = s.node.kidFor(t.order, p)
		w = append(w, s)
	}
	return append(w, s)
}

// wayToPlace appends the way to the leaf that has the entry at a place, and returns how many entries are before the leaf.
func (t *Tree) wayToPlace(w way, place int) (_ way, rank int) {
	s := t.first()
	for ; s.node.height() > 0; s = t.down(s) {
		var before int
		s.at, before = t.kidOf(s, place-rank)
		w, rank = append(w, s), rank+before
	}
	return append(w, s), rank
}

// rank returns how many entries are before the leaf.
func (w way) rank() (rank int) {
	for _, s := range w {
		for at := 1; at < s.at; {
			var k kid
			k, at = s.node.kid(at)
			rank += k.count
		}
	}
	return rank
}

// kidFor returns the offset of the kid of a branch below which p belongs.
func (n node) kidFor(o Order, p *probe) int {
	_, next := n.kid(1)
	for at := 1; ; {
		if at, next = n.pass(at, next, p.head); next >= len(n) {
			return at
		}
		k, after := n.kid(next)
		if !p.behind(o, k.separator) {
			return at
		}
		at, next = next, after
	}
}

// pass goes on from a kid to the next one as long as the first 8 bytes of that one's separator sort before head. It asks
// for no length, since the processor would guess these wrong.
func (n node) pass(at, next int, head uint64) (_, _ int) {
	for next+18 <= len(n) {
		ends := ^binary.LittleEndian.Uint64(n[next:]) & 0x8080808080808080 // the last bytes of numbers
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

// kidOf returns the offset of the kid of a branch that has the entry at a place, and how many entries are before it.
func (t *Tree) kidOf(s step, place int) (at, before int) {
	n := s.node
	if t.order == Listed && place > s.count/2 && len(n) > 1 { // lists are used at both ends
		for at, before = len(n), s.count; at > 1 && before > place; {
			at = n.listedBefore(at)
			k, _ := n.kid(at)
			before -= k.count
		}
		return at, before
	}
	for at = 1; ; {
		_, next := n.field(at)
		count, next := n.field(next)
		if _, next = n.separator(next); next == len(n) || place < before+count {
			return at, before
		}
		at, before = next, before+count
	}
}
