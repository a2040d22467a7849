package store

import "runtime"

// tree is an ordered map from positions to chains, which it copies. Neither its
// pages nor its chains have pointers in them (see chunks).
type tree struct {
	refs  index
	bytes chunks
}

func newTree() *tree {
	return &tree{bytes: chunks{tolerated: tolerated}}
}

func (t *tree) len() int { return t.refs.len }

// get returns the chain at pos, "" if there is none. It stays as it is, whatever
// becomes of the tree.
func (t *tree) get(pos uint64) chain {
	r, ok := t.refs.get(pos)
	if !ok {
		return ""
	}
	return chain(t.bytes.at(r))
}

// set puts c at pos, or nothing if it is "".
func (t *tree) set(pos uint64, c chain) {
	if c == "" {
		t.replaced(t.refs.remove(pos))
		return
	}
	to, b := t.bytes.place(len(c))
	copy(b, c)
	t.replaced(t.refs.set(pos, to))
}

// setRecord puts a new record at pos, and nothing else. It returns it, and what
// was there.
func (t *tree) setRecord(pos uint64, key, value []byte, kind Kind, expireAt int64, changed, version uint64) (r record, before chain) {
	to, b := t.bytes.place(recordLen(key, value))
	r = encode(b, key, value, kind, expireAt, changed, version)
	return r, t.replaced(t.refs.set(pos, to))
}

// replaced gives up the chain at r, if there was one, and returns it.
func (t *tree) replaced(r ref, existed bool) chain {
	if !existed {
		return ""
	}
	c := chain(t.bytes.at(r))
	t.bytes.drop(r)
	t.tidy()
	return c
}

// mostTidied bounds the bytes of blocks that one call of tidy empties. More is due at once only when
// the headroom shrinks or a snapshot ends.
const mostTidied = 1 << 20

// tidy moves chains out of blocks of which little is in use.
func (t *tree) tidy() {
	for done := 0; done < mostTidied && t.bytes.wasteful(); {
		number, ok := t.bytes.emptiest()
		if !ok {
			return
		}
		done += t.bytes.use[number].size
		t.empty(number)
	}
}

// empty moves all that is in use in a block elsewhere, a window of records at a time: see Prefetch.
func (t *tree) empty(number uint32) {
	content := t.bytes.content(number)
	prefetchBytes(content)
	var lookups [PrefetchBatch]lookup
	var offsets [PrefetchBatch]int
	for at := 0; at < len(content); {
		n := 0
		for n < PrefetchBatch && at < len(content) {
			next := record(content[at:])
			if next = next[:next.size()]; !t.bytes.use[number].isDropped(at) {
				_, pos := positionOf(next.kind(), bytesOf(next.key()))
				lookups[n], offsets[n] = t.startLookup(pos), at
				n++
			}
			at += len(next)
		}
		prefetchLeaves(lookups[:n])
		for i := range n {
			pos := lookups[i].pos
			// Chains are met at their first record, and only that is marked as dropped.
			r, ok := t.refs.get(pos)
			if !ok || r.number() != number || r.offset() != offsets[i] {
				continue
			}
			c := t.bytes.at(r)
			to, b := t.bytes.place(len(c))
			copy(b, c)
			t.refs.set(pos, to)
			t.bytes.drop(r)
			if t.bytes.use[number].live == 0 {
				return // the block has gone
			}
		}
	}
}

// ascend calls fn for the chains from pos on until it returns false.
func (t *tree) ascend(pos uint64, fn func(pos uint64, c chain) bool) {
	t.refs.ascend(pos, func(pos uint64, r ref) bool { return fn(pos, chain(t.bytes.at(r))) })
}

// ahead is how many chains ascendTo looks at before it yields the first of them.
const ahead = 32

// ascendTo is ascend up to the end of a slot.
//
// Chains lie in memory as they were written, in no order of keys, so that each is
// waited for. The beginnings of many are read first: a processor waits for them together.
func (t *tree) ascendTo(from uint64, slot uint16, fn func(pos uint64, c chain) bool) {
	var next [ahead]struct {
		pos uint64
		chain
	}
	n, more := 0, true
	yield := func() {
		var touched byte
		for _, x := range next[:n] {
			touched += x.chain[0] + x.chain[min(recordHeader, len(x.chain)-1)]
		}
		runtime.KeepAlive(touched)
		for _, x := range next[:n] {
			more = more && fn(x.pos, x.chain)
		}
		n = 0
	}
	t.ascend(from, func(pos uint64, c chain) bool {
		if pos>>hashBits > uint64(slot) {
			return false
		}
		next[n].pos, next[n].chain = pos, c
		if n++; n == ahead {
			yield()
		}
		return more
	})
	yield()
}

// ascendSlot calls fn for the records of a slot until it returns false.
func (t *tree) ascendSlot(slot uint16, fn func(record) bool) {
	t.ascendTo(uint64(slot)<<hashBits, slot, func(_ uint64, c chain) bool {
		for r := range c.each {
			if !fn(r) {
				return false
			}
		}
		return true
	})
}

// getAt returns the chain that has i others before it.
func (t *tree) getAt(i int) (pos uint64, c chain) {
	pos, r := t.refs.at(i)
	return pos, chain(t.bytes.at(r))
}

// copy returns the tree as it is now, for reading. It takes microseconds at any size.
func (t *tree) copy() *tree { return &tree{refs: t.refs.copy(), bytes: t.bytes.copy()} }
