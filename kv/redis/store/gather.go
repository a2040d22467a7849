package store

// Commands of one entry often change the same pieces: the end of a list, the upper branches of a tree. To write a piece
// costs more than all the rest of a command, so while the store gathers, it writes only the last form of each. The state
// is the same as without.

// mostGathered bounds how many pieces wait.
const mostGathered = 256

// pieceName names a piece among all of a store.
type pieceName struct {
	slot, id, number uint64
}

// Gather has pieces wait from now on, or writes those that do. Meanwhile nothing must reach pieces but through Pieces.
func (s *Store) Gather(on bool) {
	if s.gathers = on; !on && len(s.gathered) > 0 {
		s.writeGathered()
	}
}

func (s *Store) writeGathered() {
	for name, node := range s.gathered {
		s.Pieces(uint16(name.slot), name.id).put(name.number, node, 0) //nolint:gosec // it was one
	}
}

// gather has a piece wait. False: it is to be written now, for a migration wants to know of each.
func (p *Pieces) gather(number uint64, node []byte) bool {
	s := p.store
	if !s.gathers || s.trails[p.slot+PieceSlots] != nil {
		return false
	}
	if s.gathered == nil {
		s.gathered = make(map[pieceName][]byte)
	}
	if s.gathered[p.name(number)] = node; len(s.gathered) >= mostGathered {
		s.writeGathered()
	}
	return true
}

func (p *Pieces) name(number uint64) pieceName { return pieceName{uint64(p.slot), p.ID(), number} }
