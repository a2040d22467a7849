package collection

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
)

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

// Build has the tree hold other entries than before: they come in order, unless it is Hashed, and each once. That costs
// much less than a Put for each.
func (t *Tree) Build(entries func(add func(key, value []byte))) {
	all, count := node{0}, 0
	entries(func(key, value []byte) {
		all = appendEntry(all, key, value)
		count++
	})
	t.Clear()
	t.top, t.count = all, count
	if len(all) > topBytes && count > 1 {
		t.raise(t.divide(t.sorted(), count, end))
	}
}

// Drop removes the entries at some places, in rising order.
func (t *Tree) Drop(places []int) {
	if len(places) < t.count/8 {
		for _, place := range slices.Backward(places) {
			t.Cut(place, place+1)
		}
		return
	}
	t.Build(func(add func(key, value []byte)) {
		place := 0
		t.From(0, func(key, value []byte) bool {
			if len(places) > 0 && places[0] == place {
				places = places[1:]
			} else {
				add(key, value)
			}
			place++
			return true
		})
	})
}

// edit says what becomes of a node: instead of it there are these, with how many entries each has.
// Separators are between them, none before the first.
type edit struct {
	node      node
	count     int
	separator []byte
}

// Put sets the value of a key, and tells whether the key is new.
func (t *Tree) Put(key, value []byte) (added bool) {
	if t.loose() {
		at, _, next, found := t.top.search(key)
		t.replaceTop(at, next, entryOf(key, value))
		if !found {
			t.count++
		}
		return !found
	}
	p := t.order.probe(key)
	if t.top.height() == 0 {
		at, found := t.top.find(t.order, &p)
		next := at
		if found {
			_, _, next = t.top.entry(at)
		}
		t.replaceTop(at, next, entryOf(key, value))
		t.count += one(!found)
		return !found
	}
	parts, added := t.put(t.top, t.count, &p, entryOf(key, value))
	t.count += one(added)
	t.setTop(parts)
	return added
}

func one(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

func (t *Tree) put(n node, count int, p *probe, entry []byte) (parts []edit, added bool) {
	if n.height() == 0 {
		at, found := n.find(t.order, p)
		next := at
		if found {
			_, _, next = n.entry(at)
		}
		return t.divide(n.splice(at, next, entry), count+one(!found), n.edge(at)), !found
	}
	k, at, _ := n.kidFor(t.order, p)
	below, added := t.put(t.home.node(k.piece), k.count, p, entry)
	return t.changed(n, count+one(added), k.piece, at, below), added
}

// changed returns what becomes of a branch of count entries, of whose kid at an offset these nodes are left. It may
// use their slice for that.
func (t *Tree) changed(n node, count int, piece uint64, at int, below []edit) []edit {
	if len(below) == 1 && (len(below[0].node) > fewBytes/2 || t.stays(n, at, below[0].node)) { // as nearly always
		t.home.SetPiece(piece, below[0].node)
		below[0] = edit{node: n.recount(at, below[0].count), count: count}
		return below
	}
	kids := n.kids()
	i := slices.IndexFunc(kids, func(k kid) bool { return k.piece == piece })
	return t.rebuild(n.height(), t.join(t.adopt(kids, i, below), i))
}

// stays tells whether join and rebuild would leave a branch as it is, whose kid at an offset has become a short node. The
// ends of lists and streams mostly are such.
func (t *Tree) stays(n node, at int, short node) bool {
	size, before := 0, 0
	for from := 1; from < len(n); {
		separator, next := n.separator(from)
		if size += len(separator) + kidBytes; next == at {
			before = from
		}
		from = next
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
	return size < nodeBytes
}

func joinable(a, b node) bool { return len(a)+len(b) <= fewBytes && a.height() == b.height() }

// recount returns a branch whose kid at an offset has another number of entries.
func (n node) recount(at, count int) node {
	_, from := n.number(at)
	was, to := n.number(from)
	if int(was) == count {
		return n
	}
	return n.splice(from, to, binary.AppendUvarint(make([]byte, 0, binary.MaxVarintLen64), uint64(count)))
}

func (n node) splice(from, to int, with []byte) node {
	return bytes.Join([][]byte{n[:from], with, n[to:]}, nil) // which does not clear the memory first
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
			right := b.kids()
			right[0].separator = kids[left+1].separator
			both = branch(a.height(), append(a.kids(), right...))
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
		e := edit{node: branch(height, kids[:n]), separator: kids[0].separator}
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
func (t *Tree) divide(n node, count int, came edge) []edit {
	if len(n) <= nodeBytes {
		if count == 0 {
			return nil
		}
		return []edit{{node: n, count: count}}
	}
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

// replaceTop changes entries of a tree of one leaf, which may become too long for that.
func (t *Tree) replaceTop(from, to int, with []byte) {
	t.top = t.top.splice(from, to, with)
	if len(t.top) <= topBytes {
		return
	}
	count := 0
	for at := 1; at < len(t.top); count++ {
		_, _, at = t.top.entry(at)
	}
	if count > 1 {
		t.raise(t.divide(t.sorted(), count, within))
	}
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
		return cmp.Or(cmp.Compare(a.key.hash, b.key.hash), bytes.Compare(a.key.key, b.key.key))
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

// Delete removes a key, and returns the value that it had.
func (t *Tree) Delete(key []byte) (value []byte, found bool) {
	if t.loose() {
		at, value, next, found := t.top.search(key)
		if found {
			t.top = t.top.splice(at, next, nil)
			t.count--
		}
		return value, found
	}
	p := t.order.probe(key)
	leaf, rank := t.leafFor(&p)
	for at := 1; at < len(leaf); rank++ {
		k, value, next := leaf.entry(at)
		if string(k) == string(key) {
			t.Cut(rank, rank+1)
			return value, true
		}
		at = next
	}
	return nil, false
}

// Cut removes the entries from one place up to another. What lies wholly between goes at once.
func (t *Tree) Cut(from, to int) {
	from, to = max(from, 0), min(to, t.count)
	if from >= to {
		return
	}
	parts := t.cut(t.top, t.count, from, to)
	t.count -= to - from
	t.setTop(parts)
}

func (t *Tree) cut(n node, count, from, to int) []edit {
	if n.height() == 0 {
		at, i := 1, 0
		for ; i < from; i++ {
			_, _, at = n.entry(at)
		}
		end := at
		for ; i < to; i++ {
			_, _, end = n.entry(end)
		}
		if count -= to - from; count == 0 {
			return nil
		}
		return []edit{{node: n.splice(at, end, nil), count: count}}
	}
	if k, at, before := n.kidOf(from); to <= before+k.count && to-from < k.count {
		below := t.cut(t.home.node(k.piece), k.count, from-before, to-before)
		return t.changed(n, count-(to-from), k.piece, at, below)
	}
	kids := n.kids()
	for i, place := 0, 0; i < len(kids) && place < to; {
		k := kids[i]
		first, last := max(from-place, 0), min(to-place, k.count)
		place += k.count
		switch {
		case first >= last:
			i++
		case first == 0 && last == k.count:
			t.home.DropPiece(k.piece)
			kids = slices.Delete(kids, i, i+1)
		default:
			below := t.cut(t.home.node(k.piece), k.count, first, last)
			before := len(kids)
			kids = t.adopt(kids, i, below)
			i += 1 + len(kids) - before
		}
	}
	for i, place := len(kids)-1, count-(to-from); i >= 0; i-- { // where the gap was
		if place -= kids[i].count; place <= from {
			kids = t.join(kids, i)
			break
		}
	}
	return t.rebuild(n.height(), kids)
}

// Insert puts entries at a place of a tree that is Listed, before the one that is there.
func (t *Tree) Insert(place int, keys ...[]byte) {
	if len(keys) == 0 {
		return
	}
	entries := make([]byte, 0, len(keys[0])+8)
	for _, key := range keys {
		entries = appendEntry(entries, key, nil)
	}
	if t.top.height() == 0 {
		at := t.top.offset(place)
		t.count += len(keys)
		t.replaceTop(at, at, entries)
		return
	}
	parts := t.insert(t.top, t.count, place, entries, len(keys))
	t.count += len(keys)
	t.setTop(parts)
}

func (t *Tree) insert(n node, count, place int, entries []byte, more int) []edit {
	if n.height() == 0 {
		at := n.offset(place)
		return t.divide(n.splice(at, at, entries), count+more, n.edge(at))
	}
	k, at, before := n.kidOf(max(place-1, 0))
	below := t.insert(t.home.node(k.piece), k.count, place-before, entries, more)
	return t.changed(n, count+more, k.piece, at, below)
}

// Replace changes the key at a place of a tree that is Listed.
func (t *Tree) Replace(place int, key []byte) {
	t.Cut(place, place+1)
	t.Insert(place, key)
}
