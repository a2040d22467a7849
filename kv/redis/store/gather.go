package store

import (
	"bytes"

	"raftkv/kv/redis/collection"
)

// Commands change the same pieces again and again: the branches of a tree, the end of a list. To write a piece costs more
// than all the rest of a command. So a store that gathers keeps the newest form of such pieces beside their records, and
// writes it when it has many, or before anything looks at the records themselves. The state is the same as without.

// Bounds of how many pieces wait, and of their length: it takes about a millisecond to write all.
const (
	mostGathered    = 1024
	longestGathered = 2 << 10
)

// pieceName names a piece among all of a store.
type pieceName struct {
	slot, id, number uint64
}

// gathered is a piece that is newer than its record.
type gathered struct {
	node    []byte
	changed uint64 // index of the entry
	written int    // length of the node in the record
}

// Gather has pieces wait from now on. It is not for stores that are Undoable.
func (s *Store) Gather() {
	if s.gathered == nil {
		s.gathered = make(map[pieceName]*gathered)
	}
}

// writeGathered brings all records up to date.
func (s *Store) writeGathered() {
	now := s.index
	for name, g := range s.gathered {
		s.index = g.changed
		s.Pieces(uint16(name.slot), name.id).put(name.number, g.node, 0) //nolint:gosec // it was one
	}
	s.index = now
}

// gather has a piece wait. False: it is to be written now. A migration wants to know of each, and most leaves are not
// changed again soon.
func (p *Pieces) gather(number uint64, node []byte) bool {
	s := p.store
	if s.gathered == nil || len(node) > longestGathered || s.trails[p.slot+PieceSlots] != nil {
		return false
	}
	g := s.gathered[p.name(number)]
	if g == nil {
		r := p.record(&s.trees, number)
		if r == "" || r.expireAt() != 0 || !collection.Below(node) && r.changed() != s.index {
			return false
		}
		if len(s.gathered) >= mostGathered {
			s.writeGathered()
		}
		g = &gathered{written: r.valueLen()}
		s.gathered[p.name(number)] = g
		s.bytes -= int64(g.written)
	}
	s.bytes += int64(len(node) - len(g.node))
	if g.changed = s.index; collection.Below(g.node) && len(node) == len(g.node) { // replies point into leaves only
		copy(g.node, node)
	} else {
		g.node = bytes.Clone(node)
	}
	return true
}

// ungather forgets what waits of a piece whose record is about to change.
func (p *Pieces) ungather(number uint64) {
	if g := p.store.gathered[p.name(number)]; g != nil {
		p.store.bytes -= int64(len(g.node) - g.written)
		delete(p.store.gathered, p.name(number))
	}
}

func (p *Pieces) name(number uint64) pieceName { return pieceName{uint64(p.slot), p.ID(), number} }
