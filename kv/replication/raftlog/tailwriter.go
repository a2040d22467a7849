//go:build !wasm

package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
)

// tailWriter produces the same bytes as raft-wal's segment writer, but without copying large entries: raft-wal copies
// each entry three times, into memory that it zeroes first. An append is one vectored write:
//
//	the file's header, in the first append only
//	for each entry: a frame's header, a raft.Log in raft-wal's encoding whose data is
//	  our own encoding (codec.go), and up to 7 zeros
//	if the segment is full, or sealed early: a frame with the offsets of all entries
//	a frame with the CRC32C of all that
//
// One goroutine appends; others may read meanwhile.
type tailWriter struct {
	filer *filer // has the entries that are being appended
	file  *tail
	info  types.SegmentInfo

	at      uint32 // file offset of the next append
	index   uint64 // file offset of the index frame's payload in a sealed segment, or 0
	write   writeVector
	offsets atomic.Pointer[[]uint32] // of the entries' frames. Those up to last do not change
	last    atomic.Uint64            // the last entry that is on disk, 0 if there is none
}

var _ types.SegmentWriter = (*tailWriter)(nil)

// fileMagic begins a segment.
const fileMagic = 0x58eb6b0d

// entryEnd is the trailer of raft-wal's encoding of an entry: no extensions, and a zero time.
var entryEnd = func() []byte {
	at, err := time.Time{}.MarshalBinary()
	if err != nil {
		panic(err) // it fails for none but odd time zones
	}
	return append([]byte{0}, at...)
}()

func newTailWriter(f *filer, file *tail, info types.SegmentInfo) *tailWriter {
	w := &tailWriter{filer: f, file: file, info: info}
	w.offsets.Store(new([]uint32))
	w.publishSpace()
	return w
}

func (w *tailWriter) publishSpace() {
	used, unused := int64(w.at), w.file.allocated()-int64(w.at)
	if w.index != 0 {
		used, unused = 0, 0
	} else if !w.file.sparse && w.file.size > firstSegmentSize { // a sparse successor frees the unused space too
		used = w.file.size
	}
	w.filer.tailBytes.Store(used)
	w.filer.allocatedBytes.Store(unused)
}

// recover positions the writer after entry last, the last one that raft-wal considers complete.
func (w *tailWriter) recover(last uint64) error {
	b, unmap, err := mapFile(w.file.path)
	if err != nil {
		return err
	}
	defer unmap()
	count := int(last - w.info.BaseIndex + 1)
	var offsets []uint32
	var lastAppend uint32 // its file offset
	eachFrame(b, func(at int, kind byte, _ []byte, next int) bool {
		switch kind {
		case frameEntry:
			offsets = append(offsets, uint32(at))
		case frameIndex:
			w.index = uint64(at + frameHeader)
		case frameCommit:
			lastAppend, w.at = w.at, uint32(next)
			return len(offsets) < count
		}
		return true
	})
	if len(offsets) != count {
		return fmt.Errorf("%s is %w: wrong entry count up to index %d: found %d, expected %d",
			w.file.path, ErrDamaged, last, len(offsets), count)
	}
	// A process that was killed between write and flush has left its last append in the page
	// cache only, and this replica is about to acknowledge it. After a failed flush Linux marks
	// those pages clean, so they are written again.
	if _, err := w.file.WriteAt(bytes.Clone(b[lastAppend:w.at]), int64(lastAppend)); err != nil {
		return err
	}
	if err := w.file.Sync(); err != nil {
		return err
	}
	w.offsets.Store(&offsets)
	w.last.Store(last)
	w.publishSpace()
	return nil
}

// Append writes the entries and returns when they are on disk.
func (w *tailWriter) Append(given []types.LogEntry) error {
	if w.index != 0 {
		return types.ErrSealed
	}
	logs := w.filer.entries
	if len(logs) != len(given) {
		return fmt.Errorf("internal error: expected %d entries to append, but raft-wal passed %d", len(logs), len(given))
	}
	offsets := *w.offsets.Load()
	out := &w.write
	defer out.reset()
	if w.at == 0 {
		out.fileHeader(w.info)
	}
	for _, log := range logs {
		if next := w.info.BaseIndex + uint64(len(offsets)); log.Index != next {
			return fmt.Errorf("cannot append entry %d: the next index is %d", log.Index, next)
		}
		offsets = append(offsets, w.at+uint32(out.size))
		out.entry(log, logs[0].Index)
	}
	var index uint64
	maxBytes := int64(w.info.SizeLimit) - int64(w.at) - int64(out.size)
	if early := w.filer.sealNext.Swap(false); early || int64(frameHeader+(4*len(offsets)+7)&^7) > maxBytes {
		index = uint64(w.at) + uint64(out.size) + frameHeader
		out.index(offsets)
	}
	out.commit()
	if err := w.file.append(out.done(), int64(w.at)); err != nil {
		return err
	}
	if err := w.file.Sync(); err != nil {
		return err
	}
	w.at += uint32(out.size)
	w.index = index
	w.publishSpace()
	w.offsets.Store(&offsets)
	w.last.Store(logs[len(logs)-1].Index)
	return nil
}

// Sealed reports whether the segment is full, and the file offset of its index.
func (w *tailWriter) Sealed() (bool, uint64, error) { return w.index != 0, w.index, nil }

// LastIndex returns the last entry that is on disk, 0 if there is none.
func (w *tailWriter) LastIndex() uint64 { return w.last.Load() }

// GetLog reads an entry as raft-wal encodes it.
func (w *tailWriter) GetLog(index uint64) (*types.PooledBuffer, error) {
	if last := w.last.Load(); index < max(w.info.BaseIndex, w.info.MinIndex) || index > last {
		return nil, types.ErrNotFound
	}
	at := int64((*w.offsets.Load())[index-w.info.BaseIndex])
	var header [frameHeader]byte
	if _, err := w.file.ReadAt(header[:], at); err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(header[4:])
	if header[0] != frameEntry || size > maxFrame {
		return nil, fmt.Errorf("%w: invalid frame (%d bytes, kind %d) for entry %d", types.ErrCorrupt, size, header[0], index)
	}
	b := make([]byte, size)
	if _, err := w.file.ReadAt(b, at+frameHeader); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return &types.PooledBuffer{Bs: b}, nil
}

// Close closes the file.
func (w *tailWriter) Close() error { return w.file.Close() }

// zeroCopyThreshold is the size from which data is written from its own buffer. Smaller data is cheaper to copy than to
// write as a separate part, which involves the scheduler.
const zeroCopyThreshold = 32 << 10

// writeVector holds the buffers of one vectored write, and their running checksum.
type writeVector struct {
	size  int // of all parts
	sum   uint32
	parts [][]byte
	small []byte // the current part, and earlier ones before it
	from  int    // where the current part begins in small
}

// reset prepares for the next write, and drops all references to the last one's data.
func (g *writeVector) reset() {
	clear(g.parts)
	*g = writeVector{parts: g.parts[:0], small: g.small[:0]}
	if cap(g.small) > mostWindow {
		g.small = nil
	}
}

// put notes that bytes were appended to small.
func (g *writeVector) put(small []byte) {
	added := small[len(g.small):]
	g.sum = crc32.Update(g.sum, castagnoli, added)
	g.size += len(added)
	g.small = small
}

// data appends b, whose checksum is sum.
func (g *writeVector) data(b []byte, sum uint32) {
	if len(b) < zeroCopyThreshold {
		g.put(append(g.small, b...))
		return
	}
	g.cut()
	g.parts = append(g.parts, b)
	g.sum = combineCRC(g.sum, sum, len(b))
	g.size += len(b)
}

// cut ends the current part.
func (g *writeVector) cut() {
	if g.from < len(g.small) {
		g.parts = append(g.parts, g.small[g.from:])
		g.from = len(g.small)
	}
}

// done returns the buffers, which are valid until reset.
func (g *writeVector) done() [][]byte {
	g.cut()
	return g.parts
}

func (g *writeVector) fileHeader(s types.SegmentInfo) {
	b := binary.LittleEndian.AppendUint64(g.small, fileMagic)
	for _, n := range []uint64{s.BaseIndex, s.ID, s.Codec} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	g.put(b)
}

// frame appends a frame's header. In that of a commit n is a checksum.
func (g *writeVector) frame(kind byte, n uint32) {
	g.put(binary.LittleEndian.AppendUint32(append(g.small, kind, 0, 0, 0), n))
}

// pad ends a frame whose payload has n bytes.
func (g *writeVector) pad(n int) { g.put(append(g.small, zeros[:-n&7]...)) }

// entry appends an entry's frame. batch is the first index of the append that it belongs to.
func (g *writeVector) entry(log *raft.Log, batch uint64) {
	var head [4 * binary.MaxVarintLen64]byte
	start := binary.AppendUvarint(head[:0], log.Index)
	start = binary.AppendUvarint(start, log.Term)
	start = binary.AppendUvarint(start, uint64(log.Type))
	start = binary.AppendUvarint(start, uint64(encodedSize(log)))
	size := len(start) + encodedSize(log) + len(entryEnd)
	g.frame(frameEntry, uint32(size))
	sum := checksum(log.Data)
	g.put(appendEntryHeader(append(g.small, start...), log, batch, sum))
	g.put(append(g.small, log.Extensions...))
	g.data(log.Data, sum)
	g.put(append(g.small, entryEnd...))
	g.pad(size)
}

func (g *writeVector) index(offsets []uint32) {
	size := 4 * len(offsets)
	g.frame(frameIndex, uint32(size))
	b := g.small
	for _, at := range offsets {
		b = binary.LittleEndian.AppendUint32(b, at)
	}
	g.put(b)
	g.pad(size)
}

func (g *writeVector) commit() { g.frame(frameCommit, g.sum) }
