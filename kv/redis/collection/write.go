package collection

import (
	"slices"
	"sync"
)

// DeleteAt removes the entries at the given positions, which must be ascending.
func (t *Tree) DeleteAt(positions []int) {
	if len(positions) < t.count/8 {
		for _, pos := range slices.Backward(positions) {
			t.DeleteRange(pos, pos+1)
		}
		return
	}
	t.Build(func(add func(key, value []byte)) {
		pos := 0
		t.Ascend(0, func(key, value []byte) bool {
			if len(positions) > 0 && positions[0] == pos {
				positions = positions[1:]
			} else {
				add(key, value)
			}
			pos++
			return true
		})
	})
}

// Put sets the value of a key, and reports whether the key is new.
func (t *Tree) Put(key, value []byte) (added bool) { return t.put(key, value, true) }

// Add inserts a key with an empty value unless it exists, and reports whether the key is new.
func (t *Tree) Add(key []byte) (added bool) { return t.put(key, nil, false) }

func (t *Tree) put(key, value []byte, replace bool) (added bool) {
	p := t.order.probe(key)
	w := t.pathTo(make(treePath, 0, typicalHeight), &p)
	leaf := w.leaf().node
	var at int
	var found bool
	if t.unsorted() {
		at, _, _, found = leaf.search(key)
	} else {
		at, found = leaf.find(t.order, &p)
	}
	entry := appendEntry(make([]byte, 0, stackEntryBytes), key, value)
	switch {
	case !found:
		t.splice(w, at, at, entry, 1)
	case replace:
		_, _, next := leaf.entry(at)
		t.splice(w, at, next, entry, 0)
	}
	return !found
}

// stackEntryBytes is the size up to which an entry is encoded on the stack.
const stackEntryBytes = 256

// nodeBuffers holds scratch buffers for building nodes. They can be reused because SetNode copies.
var nodeBuffers = sync.Pool{New: func() any { return new([2 * nodeBytes]byte) }}

// splice replaces the bytes [from, to) of the path's leaf with encoded entries, and updates all nodes up to the root.
// more is the change in the number of entries. A leaf below the root must not become empty.
func (t *Tree) splice(w treePath, from, to int, with []byte, more int) {
	t.count += more
	leaf := w.leaf()
	if len(w) == 1 {
		if t.root = t.root.splice(nil, from, to, with); more >= 0 && len(t.root) > rootLeafBytes && t.count > 1 {
			t.grow(t.splitLeaf(t.sorted(), within))
		}
		return
	}
	buf := nodeBuffers.Get().(*[2 * nodeBytes]byte)
	defer nodeBuffers.Put(buf)
	parts := []replacement{{node: leaf.node.splice(buf[:], from, to, with), count: leaf.count + more}}
	if more >= 0 && len(parts[0].node) > nodeBytes {
		parts = t.splitLeaf(parts[0].node, leaf.node.edge(from))
	}
	for i := len(w) - 2; i > 0; i-- {
		parts = t.updateBranch(w[i], more, parts, buf[:])
	}
	t.setRoot(t.updateBranch(w[0], more, parts, nil))
}

// Delete removes a key and returns its value.
func (t *Tree) Delete(key []byte) (value []byte, found bool) {
	p := t.order.probe(key)
	w := t.pathTo(make(treePath, 0, typicalHeight), &p)
	at, value, next, found := w.leaf().node.search(key)
	switch {
	case !found:
	case w.leaf().count > 1:
		t.splice(w, at, next, nil, -1)
	default:
		rank := w.rank()
		t.DeleteRange(rank, rank+1)
	}
	return value, found
}

// DeleteRange removes the entries at positions [from, to). Subtrees inside the range are dropped without being visited.
func (t *Tree) DeleteRange(from, to int) {
	from, to = max(from, 0), min(to, t.count)
	if from >= to {
		return
	}
	w, rank := t.pathToPosition(make(treePath, 0, typicalHeight), from)
	if leaf := w.leaf(); to <= rank+leaf.count && to-from < leaf.count {
		t.splice(w, leaf.node.offset(from-rank), leaf.node.offset(to-rank), nil, from-to)
		return
	}
	parts := t.deleteRange(t.rootStep(), from, to)
	t.count -= to - from
	t.setRoot(parts)
}

func (t *Tree) deleteRange(s step, from, to int) []replacement {
	n, count := s.node, s.count
	if n.height() == 0 {
		if count -= to - from; count == 0 {
			return nil
		}
		return []replacement{{node: n.splice(nil, n.offset(from), n.offset(to), nil), count: count}}
	}
	var before int
	s.at, before = t.childAt(s, from)
	if k, _ := n.child(s.at); to <= before+k.count && to-from < k.count {
		return t.updateBranch(s, from-to, t.deleteRange(t.down(s), from-before, to-before), nil)
	}
	rest := append(make(node, 0, len(n)), n[0])
	for at, pos := 1, 0; at < len(n); {
		k, next := n.child(at)
		switch first, last := max(from-pos, 0), min(to-pos, k.count); {
		case first >= last:
			rest = append(rest, n[at:next]...)
		case first == 0 && last == k.count:
			t.nodes.DropNode(k.number)
		default:
			rest = t.replaceChild(rest, k, t.deleteRange(step{node: t.nodes.node(k.number), count: k.count}, first, last))
		}
		at, pos = next, pos+k.count
	}
	count -= to - from
	gap, _ := t.childAt(step{node: rest, count: count}, min(from, count-1))
	return t.rebuild(t.merge(rest, gap), count)
}

// Insert inserts keys into a Listed tree, before the entry at a position.
func (t *Tree) Insert(pos int, keys ...[]byte) {
	if len(keys) == 0 {
		return
	}
	entries := make([]byte, 0, stackEntryBytes)
	for _, key := range keys {
		entries = appendEntry(entries, key, nil)
	}
	w, rank := t.pathToPosition(make(treePath, 0, typicalHeight), max(pos-1, 0))
	at := w.leaf().node.offset(pos - rank)
	t.splice(w, at, at, entries, len(keys))
}

// Replace changes the key at a position of a Listed tree.
func (t *Tree) Replace(pos int, key []byte) {
	t.DeleteRange(pos, pos+1)
	t.Insert(pos, key)
}
