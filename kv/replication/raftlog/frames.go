package raftlog

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// decodeFrame decodes the payload of an entry's frame: a raft.Log as raft-wal
// encodes it, and in its data our own (codec.go). log points into b.
func decodeFrame(b []byte, log *raft.Log) (batch uint64, err error) {
	// Index, term and type are in our header, too; so is the time behind the data.
	for range 3 {
		_, n := binary.Uvarint(b)
		if n <= 0 {
			return 0, fmt.Errorf("%w log entry: invalid frame header", ErrDamaged)
		}
		b = b[n:]
	}
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return 0, fmt.Errorf("%w log entry: the data length exceeds the frame size", ErrDamaged)
	}
	return decodeEntry(b[n:n+int(size):n+int(size)], log)
}

// Frames of a segment file (raft-wal's segment/format.go): a header of 8 bytes
// with type and length, then the payload, padded to 8.
const (
	fileHeader  = 32
	frameHeader = 8
	frameEntry  = 1
	frameIndex  = 2
	frameCommit = 3
)

// scanFrames reads a segment as raft-wal does at its start. It returns where the
// last commit ends and the last index that is committed, base-1 if none is.
func scanFrames(b []byte, base uint64) (end int, last uint64) {
	last = base - 1
	eachFrame(b, func(_ int, kind byte, _ []byte, next int) bool {
		switch kind {
		case frameEntry:
			base++
		case frameCommit:
			end, last = next, base-1
		}
		return true
	})
	return end, last
}

// eachFrame calls fn for the frames of a segment, with where each begins and
// ends, until one makes no sense.
func eachFrame(b []byte, fn func(at int, kind byte, payload []byte, next int) bool) {
	for at := fileHeader; at+frameHeader <= len(b); {
		kind, n := b[at], int(binary.LittleEndian.Uint32(b[at+4:]))
		switch kind {
		case frameCommit:
			n = 0
		case frameEntry, frameIndex:
		default:
			return
		}
		next := at + frameHeader + (n+7)&^7
		if n > len(b) || next > len(b) {
			return
		}
		if !fn(at, kind, b[at+frameHeader:at+frameHeader+n], next) {
			return
		}
		at = next
	}
}

// entryFrames returns where the frames of a segment's entries begin.
func entryFrames(b []byte) (offsets []uint32) {
	eachFrame(b, func(at int, kind byte, _ []byte, _ int) bool {
		if kind == frameEntry {
			offsets = append(offsets, uint32(at))
		}
		return true
	})
	return offsets
}

// eachSegmentEntry decodes a segment file that may be in use, up to the first
// thing that does not decode. It reads no further: most of a segment is room for later
// entries.
func eachSegmentEntry(r io.Reader, fn func(*raft.Log) error) error {
	in := bufio.NewReaderSize(r, 64<<10)
	if _, err := in.Discard(fileHeader); err != nil {
		return ended(err)
	}
	for {
		var header [frameHeader]byte
		if _, err := io.ReadFull(in, header[:]); err != nil {
			return ended(err)
		}
		kind, n := header[0], int64(binary.LittleEndian.Uint32(header[4:]))
		switch kind {
		case frameCommit:
			continue
		case frameEntry, frameIndex:
		default:
			return nil
		}
		payload, err := io.ReadAll(io.LimitReader(in, (n+7)&^7)) // a damaged length takes no memory
		if err != nil {
			return err
		}
		if int64(len(payload)) < n {
			return nil
		}
		if kind == frameIndex {
			continue
		}
		var log raft.Log
		if _, err := decodeFrame(payload[:n], &log); err != nil {
			return err
		}
		if err := fn(&log); err != nil {
			return err
		}
	}
}

// ended returns nil for the end of a file, wherever it is.
func ended(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}
