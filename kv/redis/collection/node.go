package collection

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// A node is a part of a tree, as bytes that never change: its height, and what it holds.
//
//	leaf, height 0: entries, each a key and a value, both behind their lengths
//	branch:         kids, each the number of a piece, how many entries are below it, and a
//	                separator behind its length: no entry below it sorts before that. The first has none.
//
// Numbers are uvarints.
type node []byte

var emptyLeaf = node{0}

func (n node) height() int { return int(n[0]) }

// entry reads the entry at an offset, and returns where the next one begins.
func (n node) entry(at int) (key, value []byte, next int) {
	key, at = n.text(at)
	value, at = n.text(at)
	return key, value, at
}

// text reads a text behind its length. Damaged bytes end the node.
func (n node) text(at int) (text []byte, next int) {
	if at < len(n) && n[at] < 0x80 { // nearly all
		if end := at + 1 + int(n[at]); end <= len(n) {
			return n[at+1 : end : end], end
		}
		return nil, len(n)
	}
	length, at := n.number(at)
	if length > uint64(len(n)-at) {
		return nil, len(n)
	}
	end := at + int(length)
	return n[at:end:end], end
}

func (n node) number(at int) (uint64, int) {
	if at+2 < len(n) { // nearly all have up to three bytes
		switch a, b, c := uint64(n[at]), uint64(n[at+1]), uint64(n[at+2]); {
		case a < 0x80:
			return a, at + 1
		case b < 0x80:
			return a&0x7f | b<<7, at + 2
		case c < 0x80:
			return a&0x7f | b&0x7f<<7 | c<<14, at + 3
		}
	}
	if at >= len(n) {
		return 0, len(n)
	}
	x, size := binary.Uvarint(n[at:])
	if size <= 0 {
		return 0, len(n)
	}
	return x, at + size
}

func appendEntry(dst, key, value []byte) []byte {
	dst = append(binary.AppendUvarint(dst, uint64(len(key))), key...)
	return append(binary.AppendUvarint(dst, uint64(len(value))), value...)
}

func entryOf(key, value []byte) []byte {
	return appendEntry(make([]byte, 0, len(key)+len(value)+8), key, value)
}

// kid is a piece below a branch.
type kid struct {
	piece     uint64
	count     int
	separator []byte
}

func (n node) kid(at int) (k kid, next int) {
	k.piece, at = n.number(at)
	count, at := n.number(at)
	k.count = int(count)
	k.separator, at = n.text(at)
	return k, at
}

// separator is kid for those who need no more of it.
func (n node) separator(at int) (separator []byte, next int) { return n.text(n.skip(n.skip(at))) }

// skip returns where a number ends.
func (n node) skip(at int) int {
	for at < len(n) && n[at] >= 0x80 {
		at++
	}
	return min(at+1, len(n))
}

// kids reads all kids of a branch.
func (n node) kids() []kid {
	out := make([]kid, 0, min(len(n)/3, nodeBytes/kidBytes)+1)
	for at := 1; at < len(n); {
		var k kid
		k, at = n.kid(at)
		out = append(out, k)
	}
	return out
}

func branch(height int, kids []kid) node {
	size := 1
	for _, k := range kids {
		size += len(k.separator) + 12
	}
	out := append(make(node, 0, size), byte(height))
	for i, k := range kids {
		out = binary.AppendUvarint(out, k.piece)
		out = binary.AppendUvarint(out, uint64(k.count))
		if i == 0 {
			k.separator = nil
		}
		out = append(binary.AppendUvarint(out, uint64(len(k.separator))), k.separator...)
	}
	return out
}

// Order is how the entries of a tree are sorted.
type Order uint8

// Orders.
const (
	Listed Order = iota // not at all: each has a place
	Hashed              // by a hash of their keys, then by these; a tree of one leaf keeps them as they came
	Sorted              // by their keys
)

// probe is what is looked for.
type probe struct {
	hash uint64 // of key, if order is Hashed
	key  []byte
}

func (o Order) probe(key []byte) probe {
	if o == Hashed {
		return probe{xxhash.Sum64(key), key}
	}
	return probe{key: key}
}

// compare tells where a key stands beside what is looked for.
func (o Order) compare(key []byte, p *probe) int {
	if o == Hashed {
		switch hash := xxhash.Sum64(key); {
		case hash < p.hash:
			return -1
		case hash > p.hash:
			return 1
		}
	}
	return bytes.Compare(key, p.key)
}

// sortKey returns the bytes by which a key is sorted.
func (o Order) sortKey(key []byte) []byte {
	if o != Hashed {
		return key
	}
	return append(binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(key)), xxhash.Sum64(key)), key...)
}

// behind tells whether what is looked for does not sort before a separator.
func (p *probe) behind(o Order, separator []byte) bool {
	if o != Hashed {
		return bytes.Compare(separator, p.key) <= 0
	}
	n := min(len(separator), 8)
	for i, b := range separator[:n] {
		if own := byte(p.hash >> (56 - 8*i)); b != own {
			return b < own
		}
	}
	return bytes.Compare(separator[n:], p.key) <= 0
}

// separate returns the shortest text that sorts behind one key and not behind another, the next one.
func (o Order) separate(left, right []byte) []byte {
	if o == Listed {
		return nil
	}
	l, r := o.sortKey(left), o.sortKey(right)
	for i := range r {
		if i >= len(l) || l[i] != r[i] {
			return r[:i+1]
		}
	}
	return r
}
