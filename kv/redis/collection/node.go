package collection

import (
	"bytes"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// node is a serialized B+ tree node. Its first byte is its height, and the rest depends on that:
//
//	leaf (height 0): entries, each a length-prefixed key and a length-prefixed value
//	branch:          children, each a node number, the entry count of its subtree, and a length-prefixed
//	                 separator. No entry of the subtree sorts before it. The first child's separator is empty.
//
// Numbers are uvarints. For example, the leaf with the single entry "a" = "xy" is 00 01 'a' 02 'x' 'y'.
type node []byte

var emptyLeaf = node{0}

func (n node) height() int { return int(n[0]) }

// entry decodes the entry at an offset, and returns the offset of the next one.
func (n node) entry(at int) (key, value []byte, next int) {
	if at < len(n) && n[at] < 0x80 { // fast path: both lengths take one byte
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

// text decodes a length-prefixed string. If the length is corrupt, next is the end of the node.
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

// splice returns a copy of the node with n[from:to] replaced. The copy uses buf if it fits there.
func (n node) splice(buf []byte, from, to int, with []byte) node {
	if len(n)-(to-from)+len(with) > cap(buf) {
		return bytes.Join([][]byte{n[:from], with, n[to:]}, nil) // Join does not zero the memory first
	}
	return append(append(append(buf[:0], n[:from]...), with...), n[to:]...)
}

// child is a branch's reference to a subtree.
type child struct {
	number    uint64
	count     int
	separator []byte
}

func (n node) child(at int) (k child, next int) {
	number, at := n.field(at)
	k.count, at = n.field(at)
	from, next := n.separator(at)
	k.number, k.separator = uint64(number), n[from:next:next] //nolint:gosec // not negative
	return k, next
}

// field decodes one uvarint of a child. Large collections spend most of their time in branches, so field and separator
// are kept small enough to be inlined.
func (n node) field(at int) (x, next int) {
	for shift, more := 0, true; more && at < len(n); shift += 7 {
		x |= int(n[at]&0x7f) << min(shift, 49) // corrupt input must not make x negative
		more = n[at] >= 0x80
		at++
	}
	return x, at
}

// separator returns the bounds of the separator whose length prefix is at an offset.
func (n node) separator(at int) (from, to int) {
	to, from = n.field(at)
	return from, min(from+to, len(n))
}

// prevListChild returns the offset of the child that ends at the given offset, in a branch of a Listed tree. There
// separators are empty and numbers are not 0, so a zero byte ends each child and occurs nowhere else.
func (n node) prevListChild(at int) int { return max(bytes.LastIndexByte(n[:at-1], 0)+1, 1) }

func appendChild(dst []byte, k child) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, k.number), uint64(k.count)) //nolint:gosec // not negative
	return append(binary.AppendUvarint(dst, uint64(len(k.separator))), k.separator...)
}

// withSeparator appends the encoded children to dst, and gives the first of them another separator.
func withSeparator(dst []byte, children node, separator []byte) node {
	first, next := children.child(0)
	first.separator = separator
	return append(appendChild(dst, first), children[next:]...)
}

// Order is how the entries of a tree are sorted.
type Order uint8

// Orders.
const (
	Listed Order = iota // by position, as in a list
	Hashed              // by key hash, then by key; a single-leaf tree keeps insertion order
	Sorted              // by key
)

// probe is a search key.
type probe struct {
	head uint64 // the first 8 bytes of the sort key: the hash of key if the order is Hashed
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

// compare returns -1, 0 or 1 if key sorts before, equal to or after the probe.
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

// atOrAfter reports whether the probe sorts at or after a separator.
func (p *probe) atOrAfter(o Order, separator []byte) bool {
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

// separatorBetween returns the shortest separator s with left < s <= right for two adjacent keys (suffix truncation).
func (o Order) separatorBetween(left, right []byte) []byte {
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
