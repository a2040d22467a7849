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
	if at < len(n) && n[at] < 0x80 { // nearly all are short
		if middle := at + 1 + int(n[at]); middle < len(n) && n[middle] < 0x80 {
			if next = middle + 1 + int(n[middle]); next <= len(n) {
				return n[at+1 : middle : middle], n[middle+1 : next : next], next
			}
		}
	}
	key, at = n.text(at)
	value, at = n.text(at)
	return key, value, at
}

// text reads a text behind its length. Damaged bytes end the node.
func (n node) text(at int) (text []byte, next int) {
	length, at := n.number(at)
	if length > uint64(len(n)-at) {
		return nil, len(n)
	}
	end := at + int(length)
	return n[at:end:end], end
}

func (n node) number(at int) (uint64, int) {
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

// splice returns the node with other bytes between two offsets; in room, if it fits there.
func (n node) splice(room []byte, from, to int, with []byte) node {
	if len(n)-(to-from)+len(with) > cap(room) {
		return bytes.Join([][]byte{n[:from], with, n[to:]}, nil) // which does not clear the memory first
	}
	return append(append(append(room[:0], n[:from]...), with...), n[to:]...)
}

// kid is a piece below a branch.
type kid struct {
	piece     uint64
	count     int
	separator []byte
}

func (n node) kid(at int) (k kid, next int) {
	piece, at := n.field(at)
	k.count, at = n.field(at)
	from, next := n.separator(at)
	k.piece, k.separator = uint64(piece), n[from:next:next] //nolint:gosec // not negative
	return k, next
}

// field reads a number of a kid. Large collections spend most of their time in branches, so it is small enough to be
// inlined, and so is separator.
func (n node) field(at int) (x, next int) {
	for shift, more := 0, true; more && at < len(n); shift += 7 {
		x |= int(n[at]&0x7f) << min(shift, 49) // so that damage makes nothing negative
		more = n[at] >= 0x80
		at++
	}
	return x, at
}

// separator returns where one begins and ends, whose length stands at an offset.
func (n node) separator(at int) (from, to int) {
	to, from = n.field(at)
	return from, min(from+to, len(n))
}

// kids appends all kids of a branch.
func (n node) kids(out []kid) []kid {
	for at := 1; at < len(n); {
		var k kid
		k, at = n.kid(at)
		out = append(out, k)
	}
	return out
}

// usualKids is how many a branch has, with the next one that comes.
const usualKids = nodeBytes/kidBytes + 8

// listedBefore returns the offset of the kid that ends at one in a branch of a Listed tree. Its separators are empty and its
// numbers are not 0, so that byte ends each kid, and stands nowhere else.
func (n node) listedBefore(at int) int { return max(bytes.LastIndexByte(n[:at-1], 0)+1, 1) }

func branch(height int, kids []kid) node {
	size := 1
	for _, k := range kids {
		size += len(k.separator) + 6 // it may grow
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
	head uint64 // the first 8 bytes of what it is sorted by: the hash of key, if order is Hashed
	key  []byte
}

func (o Order) probe(key []byte) probe {
	if o == Hashed {
		return probe{xxhash.Sum64(key), key}
	}
	var head [8]byte
	copy(head[:], key)
	return probe{binary.BigEndian.Uint64(head[:]), key}
}

// compare tells where a key stands beside what is looked for.
func (o Order) compare(key []byte, p *probe) int {
	if o == Hashed {
		switch hash := xxhash.Sum64(key); {
		case hash < p.head:
			return -1
		case hash > p.head:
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
		if own := byte(p.head >> (56 - 8*i)); b != own {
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
