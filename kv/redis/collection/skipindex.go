package collection

// The children of a branch have different lengths, so a search must decode them one after the other. A SkipIndex lets it begin
// near its goal. Invariants:
//
//   - It exists only in memory, and a search has the same result without it. That holds even for separators that are out of order,
//     because replicas do not index the same branches.
//   - It is valid as long as the children of its branch keep their offsets and separators.

const (
	skipPoints = 12
	// indexRootAfter is the number of searches from which an open tree has an index of its root. Building one costs about four.
	indexRootAfter = 8
)

// SkipIndex has some evenly spaced children of a branch.
type SkipIndex struct {
	points  int
	offsets [skipPoints]int32
	heads   [skipPoints]uint64 // the highest probe.head of the separators up to that child's
}

// NewSkipIndex indexes a branch.
func NewSkipIndex(branch []byte) *SkipIndex {
	n, x := node(branch), new(SkipIndex)
	var highest uint64
	for at := 1; at < len(n) && x.points < skipPoints; {
		k, next := n.child(at)
		highest = max(highest, Sorted.probe(k.separator).head)
		if at*(skipPoints+1) >= (x.points+1)*len(n) {
			x.offsets[x.points], x.heads[x.points] = int32(at), highest //nolint:gosec // records are shorter
			x.points++
		}
		at = next
	}
	return x
}

// start returns the offset of a child that a search for head reaches or passes. x may be nil.
func (x *SkipIndex) start(head uint64) int {
	at := 1
	for i := 0; x != nil && i < x.points && x.heads[i] < head; i++ {
		at = int(x.offsets[i])
	}
	return at
}

// rootIndex returns the index of the root, or nil.
func (t *Tree) rootIndex() *SkipIndex {
	t.rootSearches++
	if t.rootSearches == indexRootAfter && t.Large() {
		t.rootSkips = NewSkipIndex(t.root)
	}
	return t.rootSkips
}

// replaceRoot installs a root whose children may have other offsets.
func (t *Tree) replaceRoot(root node) { t.root, t.rootSkips, t.rootSearches = root, nil, 0 }
