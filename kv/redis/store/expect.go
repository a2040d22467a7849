package store

import "runtime"

// Window is how many keys Expect takes at most.
const Window = 16

// Found is what Expect has seen where a key would stand. It is good until the store changes. The zero value knows nothing.
type Found struct {
	pos   uint64
	chain chain
}

// Expect fetches the memory that reads of these keys will need, and returns what it has found for each. It only reads.
//
// Without it, most of the time of small commands is waiting for one line of memory after the other. A processor waits for many
// at once if few instructions lie between them. So each step first reckons the addresses of all keys, and then has a loop that
// does nothing but touch them.
func (s *Store) Expect(keys [][]byte) [Window]Found { return s.expect(keys, false) }

// ExpectChanges is Expect for commands that may write.
func (s *Store) ExpectChanges(keys [][]byte) { s.expect(keys, true) }

func (s *Store) expect(keys [][]byte, changes bool) (found [Window]Found) {
	var all [Window]lookup
	at := all[:0]
	for i, key := range keys[:min(len(keys), Window)] {
		if len(key) > longestExpected {
			continue
		}
		if slot, pos := position(key); s.trees[PartitionOf(slot)].len() > 0 {
			at = append(at, s.trees[PartitionOf(slot)].lookFor(pos))
			at[len(at)-1].key = i
		}
	}
	fetchLeaves(at)

	var marks [Window]*uint64 // where they will be noted as dropped
	for i := range at {
		a := &at[i]
		if a.kid.n == 0 {
			continue
		}
		if n := atMost(a.kid.pos[:a.kid.n], a.pos, a.near); n > 0 && a.kid.pos[n-1] == a.pos {
			if found[a.key] = (Found{a.pos, chain(a.tree.bytes.at(a.kid.refs[n-1]))}); changes {
				marks[i] = a.tree.bytes.markOf(a.kid.refs[n-1])
			}
		}
	}
	var touched uint64
	for i := range at {
		if r := found[at[i].key].chain; r != "" { // of a long one the processor sees where it goes on
			last := min(len(r)-1, 3*cacheLine)
			touched += uint64(r[0]) + uint64(r[last/3]) + uint64(r[2*last/3]) + uint64(r[last])
		}
		if marks[i] != nil {
			touched += *marks[i]
		}
		if changes {
			touched += s.tally(uint16(at[i].pos >> hashBits)).digest //nolint:gosec // a slot
		}
	}
	runtime.KeepAlive(touched) // else nothing would be fetched
	return found
}

// lookup is a search for a position that is under way.
type lookup struct {
	tree   *tree
	pos    uint64
	branch *branch
	kid    *kid
	key    int // which of those that Expect was given
	near   int // where in the branch, and then in the leaf, pos should be
}

// lookFor begins a search in a tree that is not empty.
func (t *tree) lookFor(pos uint64) lookup {
	b := t.refs.branches[childFor(t.refs.lows, pos)]
	return lookup{tree: t, pos: pos, branch: b, near: guess(pos, b.lows[0], b.lows[len(b.lows)-1], len(b.lows))}
}

// fetchLeaves brings searches to their leaves, all in step.
func fetchLeaves(at []lookup) {
	var touched uint64
	for i := range at {
		touched += at[i].branch.lows[at[i].near] + uint64(at[i].branch.kids[at[i].near].n) //nolint:gosec // any number
	}
	for i := range at {
		a := &at[i]
		leaf := childFor(a.branch.lows, a.pos)
		a.kid, a.near = &a.branch.kids[leaf], max(a.branch.near(leaf, a.pos), 0)
	}
	for i := range at {
		touched += at[i].kid.pos[at[i].near] + uint64(at[i].kid.refs[at[i].near])
	}
	runtime.KeepAlive(touched)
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
