package collection

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
)

// Where nodes are divided and joined is part of the format: replicas must come to the same pieces.
const (
	// nodeBytes is how long a piece becomes before it is divided. A write copies one of each height.
	nodeBytes = 1 << 10
	// topBytes is the same for a leaf that is all of its tree, and lies in the key's own record.
	topBytes = 4 << 10
	// fewBytes is what two neighbours may have together to be joined.
	fewBytes = nodeBytes * 2 / 3
	// kidBytes is what a kid counts beside its separator when a branch is divided.
	kidBytes = 8
)

// edit says what becomes of a node: instead of it there are these, with how many entries each has.
// Separators are between them, none before the first.
type edit struct {
	node      node
	count     int
	separator []byte
}

// changed returns what becomes of a branch on a way, which has so many more entries: of its kid these nodes are left. It
// may use their slice for that, and room once it is done with them.
func (t *Tree) changed(s step, more int, below []edit, room []byte) []edit {
	k, _ := s.node.kid(s.at)
	if len(below) == 1 && (len(below[0].node) > fewBytes/2 || t.stays(s.node, s.at, below[0].node)) { // as nearly always
		t.home.SetPiece(k.piece, below[0].node)
		below[0] = edit{node: s.node.recount(room, s.at, below[0].count), count: s.count + more}
		return below
	}
	return t.regroup(s.node, k.piece, below)
}

// regroup is changed for a branch that may get or lose kids.
func (t *Tree) regroup(n node, piece uint64, below []edit) []edit {
	kids := n.kids(make([]kid, 0, usualKids))
	i := slices.IndexFunc(kids, func(k kid) bool { return k.piece == piece })
	return t.rebuild(n.height(), t.join(t.adopt(kids, i, below), i))
}

// stays tells whether join and rebuild would leave a branch as it is, whose kid at an offset has become a short node. The
// ends of lists and streams mostly are such.
func (t *Tree) stays(n node, at int, short node) bool {
	size, before := t.around(n, at)
	if size >= nodeBytes {
		return false
	}
	_, behind := n.kid(at)
	for _, at := range [2]int{before, behind} {
		if at == 0 || at == len(n) {
			continue
		}
		if k, _ := n.kid(at); joinable(short, t.home.node(k.piece)) {
			return false
		}
	}
	return true
}

// around returns the size that rebuild reckons for a branch, and the offset of the kid before the one at an offset; 0: none.
func (t *Tree) around(n node, at int) (size, before int) {
	if t.order == Listed {
		if at > 1 {
			before = n.listedBefore(at)
		}
		return kidBytes * bytes.Count(n, []byte{0}), before
	}
	for first := 1; first < len(n); {
		k, next := n.kid(first)
		if size += len(k.separator) + kidBytes; next == at {
			before = first
		}
		first = next
	}
	return size, before
}

func joinable(a, b node) bool { return len(a)+len(b) <= fewBytes && a.height() == b.height() }

// recount returns a branch whose kid at an offset has another number of entries.
func (n node) recount(room []byte, at, count int) node {
	_, from := n.field(at)
	was, to := n.field(from)
	if was == count {
		return n
	}
	return n.splice(room, from, to, binary.AppendUvarint(make([]byte, 0, binary.MaxVarintLen64), uint64(count)))
}

// adopt puts what became of kid i in its place.
func (t *Tree) adopt(kids []kid, i int, below []edit) []kid {
	if len(below) == 0 {
		t.home.DropPiece(kids[i].piece)
		return slices.Delete(kids, i, i+1)
	}
	t.home.SetPiece(kids[i].piece, below[0].node)
	kids[i].count = below[0].count
	for j, b := range below[1:] {
		kids = slices.Insert(kids, i+1+j, kid{t.home.add(b.node), b.count, b.separator})
	}
	return kids
}

// join puts kid i together with a neighbour if both have little.
func (t *Tree) join(kids []kid, i int) []kid {
	if i >= len(kids) || len(t.home.node(kids[i].piece)) > fewBytes/2 {
		return kids
	}
	for _, left := range [2]int{i - 1, i} {
		if left < 0 || left+1 >= len(kids) {
			continue
		}
		a, b := t.home.node(kids[left].piece), t.home.node(kids[left+1].piece)
		if !joinable(a, b) {
			continue
		}
		var both node
		if a.height() == 0 {
			both = append(slices.Clone(a), b[1:]...)
		} else {
			first := a.kids(make([]kid, 0, usualKids))
			all := b.kids(first)
			all[len(first)].separator = kids[left+1].separator
			both = branch(a.height(), all)
		}
		t.home.SetPiece(kids[left].piece, both)
		kids[left].count += kids[left+1].count
		// What it held is the neighbour's now: only the node itself goes.
		t.home.SetPiece(kids[left+1].piece, emptyLeaf)
		t.home.DropPiece(kids[left+1].piece)
		return slices.Delete(kids, left+1, left+2)
	}
	return kids
}

// rebuild makes one or more branches of kids.
func (t *Tree) rebuild(height int, kids []kid) []edit {
	if len(kids) == 0 {
		return nil
	}
	size := 0
	for _, k := range kids {
		size += len(k.separator) + kidBytes
	}
	var out []edit
	// A branch has two kids at least, however long what separates them: else the tree would never end.
	for parts := max(min(size/nodeBytes+1, len(kids)/2), 1); parts > 0; parts-- {
		n := (len(kids) + parts - 1) / parts
		e := edit{node: branch(height, kids[:n]), separator: slices.Clone(kids[0].separator)} // its branch is about to change
		for _, k := range kids[:n] {
			e.count += k.count
		}
		out = append(out, e)
		kids = kids[n:]
	}
	return out
}

// edge is where an entry comes into a leaf.
type edge int

const (
	within edge = iota
	front
	end
)

func (n node) edge(at int) edge {
	switch at {
	case len(n):
		return end
	case 1:
		return front
	}
	return within
}

// divide cuts a leaf that is too long. Where entries come one behind the other, full leaves stay behind.
func (t *Tree) divide(n node, came edge) []edit {
	share := nodeBytes
	if came == within {
		share = len(n)/(len(n)/nodeBytes+1) + 1
	}
	var out []edit
	begin := func() node { return make(node, 1, share) }
	part := edit{node: begin()}
	var last []byte
	for at := 1; at < len(n); {
		key, _, next := n.entry(at)
		if part.count > 0 && (len(part.node)+next-at > share || came == front && len(out) == 0) {
			out = append(out, part)
			part = edit{node: begin(), separator: t.order.separate(last, key)}
		}
		part.node = append(part.node, n[at:next]...)
		part.count++
		last, at = key, next
	}
	return append(out, part)
}

// sorted returns the top leaf with its entries in order.
func (t *Tree) sorted() node {
	if t.order != Hashed {
		return t.top
	}
	type sortable struct {
		key   probe
		entry []byte
	}
	var all []sortable
	for at := 1; at < len(t.top); {
		key, _, next := t.top.entry(at)
		all = append(all, sortable{t.order.probe(key), t.top[at:next]})
		at = next
	}
	slices.SortFunc(all, func(a, b sortable) int {
		return cmp.Or(cmp.Compare(a.key.head, b.key.head), bytes.Compare(a.key.key, b.key.key))
	})
	out := append(make(node, 0, len(t.top)), 0)
	for _, s := range all {
		out = append(out, s.entry...)
	}
	return out
}

// setTop has the tree go on from these nodes.
func (t *Tree) setTop(parts []edit) {
	switch len(parts) {
	case 0:
		t.top = emptyLeaf
	case 1:
		t.top = parts[0].node
		t.lower()
	default:
		t.raise(parts)
	}
}

// raise puts branches on top of nodes until there is one.
func (t *Tree) raise(parts []edit) {
	for len(parts) > 1 {
		kids := make([]kid, 0, len(parts))
		for _, p := range parts {
			kids = append(kids, kid{t.home.add(p.node), p.count, p.separator})
		}
		parts = t.rebuild(parts[0].node.height()+1, kids)
	}
	t.top = parts[0].node
}

// lower takes branches off that have one kid.
func (t *Tree) lower() {
	for t.top.height() > 0 {
		k, next := t.top.kid(1)
		if next < len(t.top) {
			return
		}
		t.top = slices.Clone(t.home.node(k.piece))
		t.home.SetPiece(k.piece, emptyLeaf)
		t.home.DropPiece(k.piece)
	}
}
