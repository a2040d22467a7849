package fsm

import (
	"encoding/binary"
	"math"
)

// The header of an entry has tags, which name the forwarded requests in it. They are no part of the state, and change the effect of
// no entry. A tag is the sender in 8 bytes, then Seq, At, First, Count and the length of Reply as uvarints, and then Reply.

// Origin names a request. Sender is random for each process and group, and never 0.
type Origin struct{ Sender, Seq uint64 }

// Tag says that Count commands of an entry, from number At on, are those of a request from number First on. With Count 0 it says
// that the entry has the request, but not its outcome.
type Tag struct {
	Origin
	At, First, Count int
	// Reply is the coordinator's response to the request, in the tags of a decision. It is user data.
	Reply []byte
}

// Append encodes the tag, unless it has no origin.
func (t *Tag) Append(dst []byte) []byte {
	if t.Sender == 0 {
		return dst
	}
	dst = binary.AppendUvarint(binary.BigEndian.AppendUint64(dst, t.Sender), t.Seq)
	for _, n := range [...]int{t.At, t.First, t.Count, len(t.Reply)} {
		dst = binary.AppendUvarint(dst, uint64(n)) //nolint:gosec // not negative
	}
	return append(dst, t.Reply...)
}

// readTag decodes the first tag of src, which it aliases.
func readTag(src []byte) (t Tag, rest []byte, ok bool) {
	if len(src) < 8 {
		return t, nil, false
	}
	t.Sender, src = binary.BigEndian.Uint64(src), src[8:]
	seq, size := binary.Uvarint(src)
	if size <= 0 {
		return t, nil, false
	}
	t.Seq, src = seq, src[size:]
	var length int
	for _, field := range [...]*int{&t.At, &t.First, &t.Count, &length} {
		n, size := binary.Uvarint(src)
		if size <= 0 || n > math.MaxInt32/2 {
			return t, nil, false
		}
		*field, src = int(n), src[size:]
	}
	if length > len(src) {
		return t, nil, false
	}
	t.Reply = src[:length]
	return t, src[length:], true
}
