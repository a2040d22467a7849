package forward

import (
	"encoding/binary"
	"fmt"

	"raftkv/kv"
)

// A reply is encoded as its kind (1 byte), then nothing for nil, a varint for an integer or boolean, or a uvarint with
// the number of bytes or elements that follow. RESP would lose the difference between some kinds.

// MaxReplyBytes bounds the total size of the replies in one response; see overflow.go.
const MaxReplyBytes = 64 << 20

// maxReplyDepth bounds the decoder's recursion. A script may nest 1,000 arrays, and transactions add a few.
const maxReplyDepth = 1024

// ErrReplyTooLarge replaces a reply that would exceed MaxReplyBytes. Its text must not change: the receiving node, which may run
// another release, compares it.
var ErrReplyTooLarge = kv.ReplyError(fmt.Sprintf("UNCERTAIN the command was executed, but its reply is lost: "+
	"replies to commands that another node passes on have up to %d MiB together", MaxReplyBytes>>20))

// AppendReply encodes r. If dst would exceed MaxReplyBytes, it encodes ErrReplyTooLarge instead.
func AppendReply(dst []byte, r *kv.Reply) []byte {
	if !fits(dst, r) {
		r = new(ErrReplyTooLarge.Reply())
	}
	return appendReply(dst, r)
}

// EncodeWithin encodes replies one after the other. It returns nil if they would exceed limit.
func EncodeWithin(replies []kv.Reply, limit int) (dst []byte) {
	for i := range replies {
		if remainingAfter(&replies[i], limit-len(dst)) < 0 {
			return nil
		}
		dst = appendReply(dst, &replies[i])
	}
	return dst
}

func fits(dst []byte, r *kv.Reply) bool { return remainingAfter(r, MaxReplyBytes-len(dst)) >= 0 }

// remainingAfter returns room minus the encoded size of r, and stops early once that is negative. A reply may reference
// one large value thousands of times, so it is measured before it is copied.
func remainingAfter(r *kv.Reply, room int) int {
	var number [binary.MaxVarintLen64]byte
	room -= 1 + binary.PutVarint(number[:], r.Int+int64(len(r.Str)+len(r.Elems))) + len(r.Str)
	for i := 0; i < len(r.Elems) && room >= 0; i++ {
		room = remainingAfter(&r.Elems[i], room)
	}
	return room
}

func appendReply(dst []byte, r *kv.Reply) []byte {
	dst = append(dst, byte(r.Kind))
	switch r.Kind {
	case kv.Nil, kv.NilArray:
	case kv.Int, kv.Bool:
		dst = binary.AppendVarint(dst, r.Int)
	case kv.Array, kv.Set, kv.Map, kv.Pairs, kv.Keyed, kv.Push:
		dst = binary.AppendUvarint(dst, uint64(len(r.Elems)))
		for i := range r.Elems {
			dst = appendReply(dst, &r.Elems[i])
		}
	default:
		dst = append(binary.AppendUvarint(dst, uint64(len(r.Str))), r.Str...)
	}
	return dst
}

// ReadReply decodes a reply that AppendReply has encoded. The reply aliases src.
func ReadReply(src []byte, r *kv.Reply) (rest []byte, ok bool) { return readReply(src, r, 0) }

func readReply(src []byte, r *kv.Reply, depth int) (rest []byte, ok bool) {
	if len(src) == 0 || depth > maxReplyDepth {
		return nil, false
	}
	r.Kind, src = kv.Kind(src[0]), src[1:]
	switch r.Kind {
	case kv.Nil, kv.NilArray:
		return src, true
	case kv.Int, kv.Bool:
		n, size := binary.Varint(src)
		r.Int = n
		return src[max(size, 0):], size > 0
	}
	n, src, ok := readLength(src)
	if !ok {
		return nil, false
	}
	switch r.Kind {
	case kv.Array, kv.Set, kv.Map, kv.Pairs, kv.Keyed, kv.Push:
		r.Elems = make([]kv.Reply, n)
		for i := 0; i < n && ok; i++ {
			src, ok = readReply(src, &r.Elems[i], depth+1)
		}
		return src, ok
	}
	r.Str = src[:n:n]
	return src[n:], true
}
