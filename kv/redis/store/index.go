package store

import "slices"

// index is an ordered map from positions to refs: a copy-on-write B+ tree with three levels.
//
// Positions are below 1<<62 and, within a slot, uniformly distributed hashes. So a lookup uses interpolation search and
// touches few cache lines. Other distributions are slower but still correct. Three levels suffice for any size, because
// branches are wide and the root has no size limit.
type index struct {
	lows     []uint64 // lower bound of each branch
	branches []*branch
	len      int
	epoch    int32 // nodes of this epoch are not shared with a copy
}

// branch is a list of leaves.
type branch struct {
	epoch  int32
	count  int      // of pairs in its leaves
	lows   []uint64 // lower bound of each leaf; lower positions go to the first leaf
	leaves []leafRef
}

// leafRef points to a leaf. It holds the leaf's metadata, so that reading those costs no cache miss in the leaf.
type leafRef struct {
	*leaf
	n     int32 // number of pairs
	epoch int32
}

// leaf holds pairs in order of position, and their access statistics. These are updated in place even in a shared leaf;
// copies never read them.
type leaf struct {
	pos    [leafLen]uint64
	refs   [leafLen]ref
	access [leafLen]AccessStats
}

const (
	leafLen   = 51 // 1020 bytes, for Go's size class of 1024
	branchLen = 512
)

// upperBound returns the number of elements of sorted that are at most pos. It gallops outward from guess.
func upperBound(sorted []uint64, pos uint64, guess int) int {
	from, to := 0, len(sorted)
	if sorted[guess] <= pos {
		from = guess + 1
		for step := 1; from < to; step *= 2 {
			at := min(from+step, to) - 1
			if sorted[at] > pos {
				to = at
				break
			}
			from = at + 1
		}
	} else {
		to = guess
		for step := 1; from < to; step *= 2 {
			at := max(to-step, 0)
			if sorted[at] <= pos {
				from = at + 1
				break
			}
			to = at
		}
	}
	for from < to {
		if middle := (from + to) / 2; sorted[middle] <= pos {
			from = middle + 1
		} else {
			to = middle
		}
	}
	return from
}

// interpolate estimates the index of pos among n positions that are evenly spread between low and high.
func interpolate(pos, low, high uint64, n int) int {
	switch {
	case pos <= low:
		return 0
	case pos >= high:
		return n - 1
	}
	return min(int(float64(int64(pos-low))/float64(int64(high-low))*float64(n)), n-1)
}

// childFor returns the index of the child that covers pos, given the lower bounds of all children.
func childFor(lows []uint64, pos uint64) int {
	last := len(lows) - 1
	if last == 0 {
		return 0
	}
	return max(upperBound(lows, pos, interpolate(pos, lows[0], lows[last], last)), 1) - 1
}

// estimate returns the likely index of pos in leaf i.
func (b *branch) estimate(i int, pos uint64) int {
	k := &b.leaves[i]
	if i+1 < len(b.lows) {
		return interpolate(pos, b.lows[i], b.lows[i+1], int(k.n))
	}
	return interpolate(pos, b.lows[i], k.pos[max(k.n, 1)-1], int(k.n))
}

// find returns how many positions of leaf i are at most pos, and whether the last of these is pos.
func (b *branch) find(i int, pos uint64) (at int, found bool) {
	k := &b.leaves[i]
	if k.n == 0 {
		return 0, false
	}
	at = upperBound(k.pos[:k.n], pos, b.estimate(i, pos))
	return at, at > 0 && k.pos[at-1] == pos
}

// get returns the ref at pos; false if there is none.
func (x *index) get(pos uint64) (ref, bool) {
	if l, at := x.find(pos); l != nil {
		return l.refs[at], true
	}
	return 0, false
}

// find returns the leaf that holds pos and the index in it, or nil.
func (x *index) find(pos uint64) (*leaf, int) {
	if x.len == 0 {
		return nil, 0
	}
	b := x.branches[childFor(x.lows, pos)]
	i := childFor(b.lows, pos)
	at, found := b.find(i, pos)
	if !found {
		return nil, 0
	}
	return b.leaves[i].leaf, at - 1
}

// mutablePath returns branch n and the index of its leaf for pos. It copies both first if they are shared.
func (x *index) mutablePath(n int, pos uint64) (*branch, int) {
	b := x.branches[n]
	if b.epoch != x.epoch {
		b = &branch{epoch: x.epoch, count: b.count, lows: slices.Clone(b.lows), leaves: slices.Clone(b.leaves)}
		x.branches[n] = b
	}
	i := childFor(b.lows, pos)
	if k := &b.leaves[i]; k.epoch != x.epoch {
		own := *k.leaf
		k.leaf, k.epoch = &own, x.epoch
	}
	return b, i
}

// set stores r at pos, and returns the previous ref.
func (x *index) set(pos uint64, r ref) (before ref, existed bool) {
	if len(x.branches) == 0 {
		x.lows = []uint64{pos}
		x.branches = []*branch{{epoch: x.epoch, lows: []uint64{pos}, leaves: []leafRef{{leaf: new(leaf), epoch: x.epoch}}}}
	}
	n := childFor(x.lows, pos)
	b, i := x.mutablePath(n, pos)
	k := &b.leaves[i]
	at, found := b.find(i, pos)
	if found {
		before, k.refs[at-1] = k.refs[at-1], r
		return before, true
	}
	if k.n == leafLen {
		if len(b.leaves) == branchLen {
			x.splitBranch(n, pos)
		} else {
			b.splitLeaf(i, pos)
		}
		return x.set(pos, r)
	}
	copy(k.pos[at+1:k.n+1], k.pos[at:k.n])
	copy(k.refs[at+1:k.n+1], k.refs[at:k.n])
	copy(k.access[at+1:k.n+1], k.access[at:k.n])
	k.pos[at], k.refs[at], k.access[at] = pos, r, 0
	k.n++
	b.lows[i] = min(b.lows[i], pos)
	x.lows[n] = min(x.lows[n], pos)
	b.count++
	x.len++
	return 0, false
}

// splitLeaf makes room for pos in a full leaf. Ascending inserts leave full leaves behind.
func (b *branch) splitLeaf(i int, pos uint64) {
	k := &b.leaves[i]
	half := k.n / 2
	if i == len(b.leaves)-1 && pos > k.pos[k.n-1] {
		half = k.n
	}
	right := leafRef{leaf: new(leaf), n: k.n - half, epoch: k.epoch}
	copy(right.pos[:], k.pos[half:k.n])
	copy(right.refs[:], k.refs[half:k.n])
	copy(right.access[:], k.access[half:k.n])
	low := pos
	if right.n > 0 {
		low = right.pos[0]
	}
	k.n = half
	b.lows = slices.Insert(b.lows, i+1, low)
	b.leaves = slices.Insert(b.leaves, i+1, right)
}

// splitBranch makes room for a leaf with pos in a branch that is full.
func (x *index) splitBranch(n int, pos uint64) {
	b := x.branches[n]
	half := len(b.leaves) / 2
	if n == len(x.branches)-1 && childFor(b.lows, pos) == len(b.leaves)-1 {
		half = len(b.leaves) - 1
	}
	right := &branch{epoch: b.epoch, lows: slices.Clone(b.lows[half:]), leaves: slices.Clone(b.leaves[half:])}
	for _, k := range right.leaves {
		right.count += int(k.n)
	}
	clear(b.leaves[half:])
	b.count, b.lows, b.leaves = b.count-right.count, b.lows[:half], b.leaves[:half]
	x.lows = slices.Insert(x.lows, n+1, right.lows[0])
	x.branches = slices.Insert(x.branches, n+1, right)
}

// remove takes the pair at pos away and returns its ref.
func (x *index) remove(pos uint64) (before ref, existed bool) {
	if _, found := x.get(pos); !found {
		return 0, false
	}
	n := childFor(x.lows, pos)
	b, i := x.mutablePath(n, pos)
	k := &b.leaves[i]
	at, _ := b.find(i, pos)
	before = k.refs[at-1]
	copy(k.pos[at-1:], k.pos[at:k.n])
	copy(k.refs[at-1:], k.refs[at:k.n])
	copy(k.access[at-1:], k.access[at:k.n])
	k.n--
	b.count--
	x.len--
	b.merge(i)
	x.merge(n)
	return before, true
}

// merge puts leaf i together with a neighbour if both fill less than half a leaf.
func (b *branch) merge(i int) {
	for _, left := range [2]int{i - 1, i} {
		if left < 0 || left+1 >= len(b.leaves) || b.leaves[left].n+b.leaves[left+1].n > leafLen/2 {
			continue
		}
		k, right := &b.leaves[left], b.leaves[left+1]
		both := *k.leaf
		copy(both.pos[k.n:], right.pos[:right.n])
		copy(both.refs[k.n:], right.refs[:right.n])
		copy(both.access[k.n:], right.access[:right.n])
		*k = leafRef{leaf: &both, n: k.n + right.n, epoch: b.epoch}
		b.lows = slices.Delete(b.lows, left+1, left+2)
		b.leaves = slices.Delete(b.leaves, left+1, left+2)
		return
	}
}

// merge merges branch n with a neighbour if together they fill at most half a branch.
func (x *index) merge(n int) {
	if x.len == 0 && (len(x.branches) > 1 || len(x.branches[0].leaves) > 1) { // one leaf stays: a workspace is emptied after each script
		x.lows, x.branches = nil, nil
		return
	}
	for _, left := range [2]int{n - 1, n} {
		if left < 0 || left+1 >= len(x.branches) || len(x.branches[left].leaves)+len(x.branches[left+1].leaves) > branchLen/2 {
			continue
		}
		l, right := x.branches[left], x.branches[left+1]
		x.branches[left] = &branch{epoch: x.epoch, count: l.count + right.count, lows: slices.Concat(l.lows, right.lows), leaves: slices.Concat(l.leaves, right.leaves)}
		x.lows = slices.Delete(x.lows, left+1, left+2)
		x.branches = slices.Delete(x.branches, left+1, left+2)
		return
	}
}

// ascend calls fn for the pairs from pos on until it returns false.
func (x *index) ascend(pos uint64, fn func(pos uint64, r ref) bool) {
	if x.len == 0 {
		return
	}
	n := childFor(x.lows, pos)
	i := childFor(x.branches[n].lows, pos)
	at, found := x.branches[n].find(i, pos)
	if found {
		at--
	}
	for ; n < len(x.branches); n++ {
		for ; i < len(x.branches[n].leaves); i++ {
			for k := x.branches[n].leaves[i]; at < int(k.n); at++ {
				if !fn(k.pos[at], k.refs[at]) {
					return
				}
			}
			at = 0
		}
		i = 0
	}
}

// at returns the pair of rank i.
func (x *index) at(i int) (uint64, ref) {
	for _, b := range x.branches {
		if i >= b.count {
			i -= b.count
			continue
		}
		for _, k := range b.leaves {
			if i < int(k.n) {
				return k.pos[i], k.refs[i]
			}
			i -= int(k.n)
		}
	}
	return 0, 0
}

// copy returns a read-only snapshot of the index. It takes microseconds at any size.
func (x *index) copy() index {
	x.epoch++
	return index{lows: slices.Clone(x.lows), branches: slices.Clone(x.branches), len: x.len}
}
