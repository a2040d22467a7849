package transport

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"raftkv/kv"
	"raftkv/kv/platform/rawio"
)

// A connection begins with a hello (hello.go), which is answered by a frame. Then
// frames follow in both directions, big endian:
//
//	0   length of what follows, 4 bytes
//	4   kind: 0 request, 1 answer, 2 error, 3 error for a client
//	5   method
//	6   group, or for a call its method, 4 bytes
//	10  number of the request, 8 bytes
//	18  CRC32C of the payload
//	22  CRC32C of the 22 bytes before
//	26  payload
//
// TCP's own checksum has 16 bits, and what lies between two nodes recomputes it: a
// byte that flips there would else be executed, by the replica that got it alone. The header
// has a checksum of its own because a wrong length would be waited for, and with it
// for all that follows on the connection.
const (
	frameHeader = 26
	// maxFrame bounds what a damaged length makes a node allocate. A frame
	// has partBytes, or one larger entry; those of earlier versions had up to 64 entries.
	maxFrame = 256 << 20
)

// ErrCorrupt: bytes have changed on their way between two nodes. The connection is
// closed, and what was under way on it fails as when it breaks.
var ErrCorrupt = errors.New("a message was changed on its way")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type frameKind uint8

const (
	request frameKind = iota
	answer
	failure
	clientFailure
	// notTogether is for one of several heartbeats in a message, which raft's main loop has
	// to answer: the others must not wait for it, so it is to be sent by itself.
	notTogether
)

type method uint8

const (
	methodAppend method = iota + 1
	methodVote
	methodPreVote
	methodTimeoutNow
	methodSnapshot
	methodCall
	methodBeats
	methodProof // of the cluster's secret, after the hello
)

// RemoteError is what another node answered instead of a result.
type RemoteError string

func (e RemoteError) Error() string { return string(e) }

type frame struct {
	kind    frameKind
	method  method
	group   uint32
	id      uint64
	payload []byte
	merged  bool // an earlier append has taken its entries (merge.go)
}

// appendFrame encodes a frame whose payload build appends.
func appendFrame(dst []byte, f frame, build func([]byte) []byte) []byte {
	start := len(dst)
	dst = build(appendHeader(dst, f))
	payload := dst[start+frameHeader:]
	sealHeader(dst[start:], len(payload), crc32.Checksum(payload, castagnoli))
	return dst
}

// appendHeader appends a frame's header, without what sealHeader completes.
func appendHeader(dst []byte, f frame) []byte {
	dst = append(dst, 0, 0, 0, 0, byte(f.kind), byte(f.method))
	dst = binary.BigEndian.AppendUint32(dst, f.group)
	dst = binary.BigEndian.AppendUint64(dst, f.id)
	return append(dst, 0, 0, 0, 0, 0, 0, 0, 0)
}

// sealHeader completes the header of a frame whose payload has so many bytes and that checksum.
func sealHeader(header []byte, size int, sum uint32) {
	binary.BigEndian.PutUint32(header, uint32(frameHeader-4+size))
	binary.BigEndian.PutUint32(header[18:], sum)
	binary.BigEndian.PutUint32(header[22:], crc32.Checksum(header[:22], castagnoli))
}

// readFrame reads the next frame. Its payload is the caller's. Bytes that are not
// those that were sent are ErrCorrupt.
func readFrame(r *bufio.Reader) (frame, error) { return readFrameOf(r, maxFrame) }

// readFrameOf is readFrame for a frame of limit bytes at most.
func readFrameOf(r *bufio.Reader, limit uint32) (frame, error) {
	return readFrameWith(r, limit, func(frame) {})
}

// readFrameWith is readFrameOf that calls progress with the header whenever a part of the payload has arrived, and more is
// to come.
func readFrameWith(r *bufio.Reader, limit uint32, progress func(frame)) (frame, error) {
	header, err := r.Peek(frameHeader)
	if err != nil {
		return frame{}, err
	}
	if crc32.Checksum(header[:22], castagnoli) != binary.BigEndian.Uint32(header[22:]) {
		return frame{}, fmt.Errorf("%w: the checksum of a frame's header is wrong", ErrCorrupt)
	}
	n, sum := binary.BigEndian.Uint32(header), binary.BigEndian.Uint32(header[18:])
	if n < frameHeader-4 || n > limit {
		return frame{}, fmt.Errorf("a frame of %d bytes", n)
	}
	f := frame{
		kind: frameKind(header[4]), method: method(header[5]),
		group: binary.BigEndian.Uint32(header[6:]), id: binary.BigEndian.Uint64(header[10:]),
	}
	r.Discard(frameHeader) // what was peeked
	payload := rawio.AllocNoZero(int(n - (frameHeader - 4)))
	for rest := payload; len(rest) > 0; {
		read, err := io.ReadAtLeast(r, rest, 1)
		if err != nil {
			return frame{}, err
		}
		if rest = rest[read:]; len(rest) > 0 {
			progress(f)
		}
	}
	if crc32.Checksum(payload, castagnoli) != sum {
		return frame{}, fmt.Errorf("%w: the checksum of a frame of %d bytes is wrong", ErrCorrupt, n)
	}
	f.payload = payload
	return f, nil
}

// encodeError tells how an error travels.
func encodeError(err error) (frameKind, string) {
	var reply kv.ReplyError
	if errors.As(err, &reply) {
		return clientFailure, string(reply)
	}
	return failure, err.Error()
}

// result is the reverse, for an answer.
func (f *frame) result() ([]byte, error) {
	switch f.kind {
	case answer:
		return f.payload, nil
	case clientFailure:
		return nil, kv.ReplyError(f.payload)
	}
	return nil, RemoteError(f.payload)
}
