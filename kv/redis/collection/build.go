package collection

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/cespare/xxhash/v2"

	"raftkv/kv/platform/memory"
)

// Build bulk-loads the tree, replacing its entries. Keys must be unique in a Sorted or Hashed tree, and in order unless
// it is Hashed; add copies its arguments. entries may read the tree, which keeps its old entries until entries returns.
//
// Build stores each leaf as soon as it is full. Only a Hashed tree needs memory for a second copy, to sort it.
func (t *Tree) Build(entries func(add func(key, value []byte))) {
	out := leafWriter{tree: t, branch: node{1}, leaf: node{0}}
	var unsorted hashSorter
	write := out.add
	if t.order == Hashed {
		write = unsorted.add
	}
	root, count := node{0}, 0 // nil once the entries exceed a single leaf
	entries(func(key, value []byte) {
		if count++; root == nil {
			write(key, value)
			return
		}
		if root = appendEntry(root, key, value); len(root) <= rootLeafBytes || count == 1 {
			return
		}
		for at := 1; at < len(root); {
			key, value, at = root.entry(at)
			write(key, value)
		}
		root = nil
	})
	t.Clear()
	if t.count = count; root != nil {
		t.replaceRoot(root)
		return
	}
	unsorted.each(out.add)
	out.flush()
	t.grow(t.rebuild(out.branch, count))
}

// AddAll is Add for many keys of a Hashed tree without values, and returns the number of new ones. It rebuilds the tree, so
// its cost also grows with the entries that the tree has.
func (t *Tree) AddAll(keys [][]byte) (added int) {
	all, before := make([]probe, 0, t.count+len(keys)), t.count
	t.Ascend(0, func(key, _ []byte) bool {
		all = append(all, Hashed.probe(key))
		return true
	})
	for _, key := range keys {
		all = append(all, Hashed.probe(key))
	}
	slices.SortFunc(all, func(a, b probe) int {
		if a.head != b.head {
			return cmp.Compare(a.head, b.head)
		}
		return bytes.Compare(a.key, b.key)
	})
	if all = slices.CompactFunc(all, func(a, b probe) bool { return a.head == b.head && bytes.Equal(a.key, b.key) }); len(all) > before {
		t.Build(func(add func(key, value []byte)) {
			for _, p := range all {
				add(p.key, nil)
			}
		})
	}
	return t.count - before
}

// leafWriter packs sorted entries into full leaves. It splits at the same points as splitLeaf does for appends.
type leafWriter struct {
	tree      *Tree
	branch    node // has the stored leaves as children
	leaf      node
	count     int    // of entries in leaf
	last      int    // offset of the last one
	separator []byte // before leaf
}

func (w *leafWriter) add(key, value []byte) {
	at := len(w.leaf)
	if w.leaf = appendEntry(w.leaf, key, value); w.count > 0 && len(w.leaf) > nodeBytes {
		before, _ := w.leaf.text(w.last)
		separator, entry := bytes.Clone(w.tree.order.separatorBetween(before, key)), w.leaf[at:]
		w.leaf = w.leaf[:at]
		w.flush()
		w.leaf, w.count, w.separator, at = append(w.leaf[:1], entry...), 0, separator, 1
	}
	w.last = at
	w.count++
}

func (w *leafWriter) flush() {
	w.branch = appendChild(w.branch, child{w.tree.nodes.add(w.leaf), w.count, w.separator})
}

// hashSorter sorts entries into Hashed order. Its references contain no pointers, so the garbage collector skips them.
type hashSorter struct {
	blocks []node
	refs   memory.ChunkedSlice[entryRef]
}

type entryRef struct {
	hash          uint64
	block, offset uint32
}

// sorterBlock is the length at which a hashSorter begins a new block.
const sorterBlock = 32 << 10

func (s *hashSorter) add(key, value []byte) {
	last := len(s.blocks) - 1
	if size := len(key) + len(value) + 10; last < 0 || len(s.blocks[last])+size > cap(s.blocks[last]) {
		s.blocks = append(s.blocks, make(node, 0, max(size, sorterBlock)))
		last++
	}
	s.refs.Add(entryRef{xxhash.Sum64(key), uint32(last), uint32(len(s.blocks[last]))}) //nolint:gosec // both are far smaller
	s.blocks[last] = appendEntry(s.blocks[last], key, value)
}

func (s *hashSorter) entry(r entryRef) (key, value []byte) {
	key, value, _ = s.blocks[r.block].entry(int(r.offset))
	return key, value
}

// each calls fn for the entries in order.
func (s *hashSorter) each(fn func(key, value []byte)) {
	refs := s.refs.Slice()
	slices.SortFunc(refs, func(a, b entryRef) int {
		if a.hash != b.hash {
			return cmp.Compare(a.hash, b.hash)
		}
		x, _ := s.entry(a)
		y, _ := s.entry(b)
		return bytes.Compare(x, y)
	})
	for _, r := range refs {
		fn(s.entry(r))
	}
}
