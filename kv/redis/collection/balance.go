package collection

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
)

// These thresholds decide where nodes split and merge. They are part of the format: all replicas must build the same
// nodes.
const (
	// nodeBytes is the size above which a node splits. A write copies one node per level.
	nodeBytes = 1 << 10
	// rootLeafBytes is the size above which a single-leaf tree, stored in the record of its key, splits.
	rootLeafBytes = 4 << 10
	// mergeBytes is the largest combined size at which two siblings merge.
	mergeBytes = nodeBytes * 2 / 3
	// childBytes is the nominal size of a child without its separator, used to decide when a branch splits.
	childBytes = 8
)

// replacement is one of the nodes that take the place of a changed node: none if it became empty, several if it split.
// separator divides it from the previous replacement, and is unused in the first.
type replacement struct {
	node      node
	count     int
	separator []byte
	recounted bool // it is a branch that is searched by key, and its children have kept their offsets and separators
}

// updateBranch replaces the child that s selects with the nodes in below, and returns the replacements of the branch
// itself. more is the change in its entry count. The result may reuse the slice below, and buf once the child is
// stored.
func (t *Tree) updateBranch(s step, more int, below []replacement, buf []byte) []replacement {
	k, next := s.node.child(s.at)
	if len(below) == 1 && (len(below[0].node) > mergeBytes/2 || t.keepsShape(s.node, s.at, below[0].node)) { // common case
		if below[0].recounted {
			t.nodes.SetCounts(k.number, below[0].node)
		} else {
			t.nodes.SetNode(k.number, below[0].node)
		}
		branch := s.node.recount(buf, s.at, below[0].count)
		below[0] = replacement{node: branch, count: s.count + more, recounted: len(branch) == len(s.node) && t.order != Listed}
		return below
	}
	children := t.replaceChild(make([]byte, 0, stackEntryBytes), k, below)
	return t.rebuild(t.merge(s.node.splice(buf, s.at, next, children), s.at), s.count+more)
}

// keepsShape reports whether merge and rebuild would leave a branch unchanged although the child at an offset has
// become small. That is common at the ends of lists and streams.
func (t *Tree) keepsShape(n node, at int, short node) bool {
	size, _, before := t.measure(n, at)
	if size >= nodeBytes {
		return false
	}
	_, behind := n.child(at)
	for _, at := range [2]int{before, behind} {
		if at == 0 || at == len(n) {
			continue
		}
		if k, _ := n.child(at); mergeable(short, t.nodes.node(k.number)) {
			return false
		}
	}
	return true
}

// measure returns the nominal size of a branch, the number of its children, and the offset of the child before the one
// at the given offset, or 0 if there is none.
func (t *Tree) measure(n node, at int) (size, children, before int) {
	if t.order == Listed {
		if at > 1 {
			before = n.prevListChild(at)
		}
		children = bytes.Count(n, []byte{0})
		return childBytes * children, children, before
	}
	for first := 1; first < len(n); children++ {
		k, next := n.child(first)
		if size += len(k.separator) + childBytes; next == at {
			before = first
		}
		first = next
	}
	return size, children, before
}

func mergeable(a, b node) bool { return len(a)+len(b) <= mergeBytes && a.height() == b.height() }

// recount returns the branch with a new entry count for the child at an offset.
func (n node) recount(buf []byte, at, count int) node {
	_, from := n.field(at)
	was, to := n.field(from)
	if was == count {
		return n
	}
	return n.splice(buf, from, to, binary.AppendUvarint(make([]byte, 0, binary.MaxVarintLen64), uint64(count)))
}

// replaceChild stores the replacements of a child, and appends the children that take its place to dst.
func (t *Tree) replaceChild(dst []byte, k child, below []replacement) []byte {
	if len(below) == 0 {
		t.nodes.DropNode(k.number)
		return dst
	}
	t.nodes.SetNode(k.number, below[0].node)
	k.count = below[0].count
	return t.addChildren(appendChild(dst, k), below[1:])
}

// addChildren stores new nodes, and appends the children that refer to them to dst.
func (t *Tree) addChildren(dst []byte, parts []replacement) []byte {
	for _, p := range parts {
		dst = appendChild(dst, child{t.nodes.add(p.node), p.count, p.separator})
	}
	return dst
}

// merge merges the child at an offset with a sibling if both are small, and returns the branch.
func (t *Tree) merge(n node, at int) node {
	if k, _ := n.child(at); at >= len(n) || len(t.nodes.node(k.number)) > mergeBytes/2 {
		return n
	}
	_, _, before := t.measure(n, at)
	for _, from := range [2]int{before, at} {
		left, middle := n.child(from)
		if from == 0 || middle >= len(n) {
			continue
		}
		right, to := n.child(middle)
		a, b := t.nodes.node(left.number), t.nodes.node(right.number)
		if !mergeable(a, b) {
			continue
		}
		both := append(make(node, 0, len(a)+len(b)+len(right.separator)), a...)
		if a.height() == 0 {
			both = append(both, b[1:]...)
		} else {
			both = withSeparator(both, b[1:], right.separator)
		}
		t.nodes.SetNode(left.number, both)
		// Empty the node first: DropNode would also drop its subtree, which now belongs to the sibling.
		t.nodes.SetNode(right.number, emptyLeaf)
		t.nodes.DropNode(right.number)
		left.count += right.count
		return n.splice(nil, from, to, appendChild(make([]byte, 0, stackEntryBytes), left))
	}
	return n
}

// rebuild distributes the children of a branch with count entries evenly over one or more new branches. They share no
// memory with n, whose first child may still have a separator.
func (t *Tree) rebuild(n node, count int) []replacement {
	size, children, _ := t.measure(n, 0)
	// Split into at most half as many branches as children, however long the separators are. Otherwise the tree could
	// grow in height forever.
	var out []replacement
	for from, parts := 1, min(size/nodeBytes+1, children/2); from < len(n); parts-- {
		to, entries := len(n), count
		if parts > 1 {
			share := (children + parts - 1) / parts
			to, entries = n.skip(from, share)
			children -= share
		} else if len(out) > 0 { // subtracting from a corrupt count could give a negative one
			_, entries = n.skip(from, len(n))
		}
		first, _ := n.child(from)
		branch := withSeparator(append(make(node, 0, 1+to-from), n[0]), n[from:to], nil)
		out = append(out, replacement{node: branch, count: entries, separator: slices.Clone(first.separator)})
		from = to
	}
	return out
}

// skip returns the offset behind up to so many children that begin at an offset, and the number of entries below them.
func (n node) skip(at, children int) (next, entries int) {
	for ; children > 0 && at < len(n); children-- {
		var count int
		_, at = n.field(at)
		count, at = n.field(at)
		_, at = n.separator(at)
		entries += count
	}
	return at, entries
}

// edge says where in a leaf an entry was inserted.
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

// splitLeaf splits an oversized leaf. After an insert at either end it splits unevenly, so that sequential inserts
// leave full leaves behind.
func (t *Tree) splitLeaf(n node, came edge) []replacement {
	share := nodeBytes
	if came == within {
		share = len(n)/(len(n)/nodeBytes+1) + 1
	}
	var out []replacement
	begin := func() node { return make(node, 1, share) }
	part := replacement{node: begin()}
	var last []byte
	for at := 1; at < len(n); {
		key, _, next := n.entry(at)
		if part.count > 0 && (len(part.node)+next-at > share || came == front && len(out) == 0) {
			out = append(out, part)
			part = replacement{node: begin(), separator: t.order.separatorBetween(last, key)}
		}
		part.node = append(part.node, n[at:next]...)
		part.count++
		last, at = key, next
	}
	return append(out, part)
}

// sorted returns the root leaf with its entries in order.
func (t *Tree) sorted() node {
	if t.order != Hashed {
		return t.root
	}
	type sortable struct {
		key   probe
		entry []byte
	}
	var all []sortable
	for at := 1; at < len(t.root); {
		key, _, next := t.root.entry(at)
		all = append(all, sortable{t.order.probe(key), t.root[at:next]})
		at = next
	}
	slices.SortFunc(all, func(a, b sortable) int {
		return cmp.Or(cmp.Compare(a.key.head, b.key.head), bytes.Compare(a.key.key, b.key.key))
	})
	out := append(make(node, 0, len(t.root)), 0)
	for _, s := range all {
		out = append(out, s.entry...)
	}
	return out
}

// setRoot installs the replacements of the root.
func (t *Tree) setRoot(parts []replacement) {
	switch len(parts) {
	case 0:
		t.replaceRoot(emptyLeaf)
	case 1:
		if parts[0].recounted {
			t.root = parts[0].node
		} else {
			t.replaceRoot(parts[0].node)
		}
		t.shrink()
	default:
		t.grow(parts)
	}
}

// grow adds levels of branches above the nodes until a single root remains.
func (t *Tree) grow(parts []replacement) {
	for len(parts) > 1 {
		parts = t.rebuild(t.addChildren(node{parts[0].node[0] + 1}, parts), t.count)
	}
	t.replaceRoot(parts[0].node)
}

// shrink removes root branches that have only one child.
func (t *Tree) shrink() {
	for t.root.height() > 0 {
		k, next := t.root.child(1)
		if next < len(t.root) {
			return
		}
		t.replaceRoot(slices.Clone(t.nodes.node(k.number)))
		t.nodes.SetNode(k.number, emptyLeaf)
		t.nodes.DropNode(k.number)
	}
}
