package store

import "runtime"

// Window is how many keys Expect takes at most.
const Window = 16

// Expect fetches the memory that commands with these keys will need. It only reads.
//
// Without it, most of the time of small commands is waiting for one line of memory after the other. A processor waits for many
// at once if few instructions lie between them. So each step first reckons the addresses of all keys, and then has a loop that
// does nothing but touch them.
func (s *Store) Expect(keys [][]byte) {
	var all [Window]struct {
		tree   *tree
		tally  *tally
		pos    uint64
		branch *branch
		kid    *kid
		near   int // where in the branch, and then in the leaf, pos should be
		record string
	}
	n := 0
	for _, key := range keys[:min(len(keys), Window)] {
		if len(key) > longestExpected {
			continue
		}
		slot, pos := position(key)
		if t := s.trees[PartitionOf(slot)]; t.len() > 0 {
			a, b := &all[n], t.refs.branches[childFor(t.refs.lows, pos)]
			a.tree, a.tally, a.pos, a.branch = t, s.tally(slot), pos, b
			a.near = guess(pos, b.lows[0], b.lows[len(b.lows)-1], len(b.lows))
			n++
		}
	}
	at := all[:n]
	var touched uint64
	for i := range at {
		touched += at[i].branch.lows[at[i].near] + uint64(at[i].branch.kids[at[i].near].n) + at[i].tally.digest //nolint:gosec // any number
	}

	for i := range at {
		a := &at[i]
		leaf := childFor(a.branch.lows, a.pos)
		a.kid, a.near = &a.branch.kids[leaf], max(a.branch.near(leaf, a.pos), 0)
	}
	for i := range at {
		touched += at[i].kid.pos[at[i].near] + uint64(at[i].kid.refs[at[i].near])
	}

	for i := range at {
		if a := &at[i]; a.kid.n > 0 {
			if n := atMost(a.kid.pos[:a.kid.n], a.pos, a.near); n > 0 && a.kid.pos[n-1] == a.pos {
				a.record = a.tree.bytes.at(a.kid.refs[n-1])
			}
		}
	}
	for i := range at {
		if r := at[i].record; r != "" { // of a long one the processor sees where it goes on
			last := min(len(r)-1, 3*cacheLine)
			touched += uint64(r[0]) + uint64(r[last/3]) + uint64(r[2*last/3]) + uint64(r[last])
		}
	}
	runtime.KeepAlive(touched) // else nothing would be fetched
}

// fetch has the processor wait for all lines of a text at once, which it would read one after the other.
func fetch(text string) {
	var touched byte
	for at := 0; at < len(text); at += cacheLine {
		touched += text[at]
	}
	runtime.KeepAlive(touched)
}

const (
	cacheLine = 64
	// longestExpected bounds the keys that are worth a second hash, in bytes.
	longestExpected = 128
)
