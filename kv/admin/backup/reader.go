package backup

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/cespare/xxhash/v2"

	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/snapshot"
)

// Contents describes a complete backup.
type Contents struct {
	Head
	End
}

// Records receives the contents of a backup. Its methods are called concurrently for different parts, and slices are
// valid only during the call. An error ends the reading.
type Records interface {
	// Key receives a key with its value. For a collection, value is one chunk (package collection) and kind is its
	// type, with snapshot.More set on all chunks but the first. partial says that another chunk follows.
	Key(key, value []byte, kind uint8, expireAt int64, partial bool) error
	Session(slot uint16, id []byte, seq uint64, active int64, reply []byte) error
}

// IsFile reports whether a file that begins so is a backup. Eight bytes are enough.
func IsFile(start []byte) bool { return bytes.HasPrefix(start, []byte(magic)) }

// Verify reads a backup to its end, and describes it if it is intact.
func Verify(r io.Reader) (Contents, error) { return read(r, nil, nil) }

// Read passes the records of a backup to to. contents is the result of Verify, which lists the valid parts.
func Read(r io.Reader, contents Contents, to Records) error {
	counts := make(map[uint32]bool)
	for _, p := range contents.Parts {
		counts[p.Number] = true
	}
	again, err := read(r, counts, to)
	if err == nil && again.Sum != contents.Sum {
		return fmt.Errorf("%w: the file has changed since it was verified", ErrDamaged)
	}
	return err
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}

// reader demultiplexes a backup: each part is decoded by a goroutine of its own.
type reader struct {
	in    *bufio.Reader
	hash  *xxhash.Digest
	bytes uint64

	validParts map[uint32]bool // the parts to read; nil: all
	to         Records         // nil: only verify
	parts      map[uint32]*partReader
	all        sync.WaitGroup
}

func read(r io.Reader, counts map[uint32]bool, to Records) (Contents, error) {
	b := &reader{in: bufio.NewReaderSize(r, 64<<10), hash: xxhash.New(), validParts: counts, to: to, parts: make(map[uint32]*partReader)}
	contents, err := b.read()
	for _, p := range b.parts {
		p.in.Close() // an incomplete part now fails to decode
	}
	b.all.Wait()
	if err == nil {
		err = b.verifyParts(contents.End)
	}
	return contents, err
}

func (b *reader) read() (c Contents, err error) {
	start := make([]byte, len(magic))
	if _, err := io.ReadFull(b.in, start); err != nil || string(start) != magic {
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return c, err
		}
		return c, ErrForeign
	}
	b.addToChecksum(start)
	var payload []byte
	for first := true; ; first = false {
		sum := b.hash.Sum64()
		before := b.bytes
		var f frame
		if f, payload, err = b.next(payload); err != nil {
			return c, err
		}
		switch {
		case first != (f.kind == kindHead):
			return c, damaged("unexpected frame of kind %d at byte %d", f.kind, before)
		case f.kind == kindHead:
			if err := json.Unmarshal(payload, &c.Head); err != nil {
				return c, damaged("invalid header: %v", err)
			}
			if c.Format > Format {
				return c, fmt.Errorf("%w: unsupported format %d (newest supported: %d); upgrade raftkv on this machine",
					ErrNewer, c.Format, Format)
			}
		case f.kind == kindData:
			if err := b.dispatchData(f.part, payload); err != nil {
				return c, err
			}
		case f.kind == kindEnd:
			if err := json.Unmarshal(payload, &c.End); err != nil {
				return c, damaged("invalid trailer: %v", err)
			}
			if c.Bytes != before || c.Sum != fmt.Sprintf("%016x", sum) {
				return c, damaged("the checksum of the file is wrong")
			}
			if _, err := b.in.ReadByte(); !errors.Is(err, io.EOF) {
				return c, errors.Join(damaged("unexpected data after the end of the backup"), err)
			}
			return c, nil
		default:
			return c, damaged("unexpected frame of kind %d at byte %d", f.kind, before)
		}
	}
}

func (b *reader) addToChecksum(p []byte) {
	_, _ = b.hash.Write(p) // a hash never fails
	b.bytes += uint64(len(p))
}

// next reads a frame. The payload is valid until the next call.
func (b *reader) next(space []byte) (frame, []byte, error) {
	header := make([]byte, frameHeader)
	if _, err := io.ReadFull(b.in, header); err != nil {
		return frame{}, nil, b.truncated(err)
	}
	f := parseFrame(header)
	if f.length > maxFramePayload && f.kind != kindEnd || f.length > 64*maxFramePayload {
		return f, nil, damaged("oversized frame (%d bytes) at byte %d", f.length, b.bytes)
	}
	if cap(space) < int(f.length) {
		space = make([]byte, f.length)
	}
	payload := space[:f.length]
	if _, err := io.ReadFull(b.in, payload); err != nil {
		return f, nil, b.truncated(err)
	}
	if checksum(header, payload) != f.sum {
		return f, nil, damaged("wrong checksum of the frame at byte %d", b.bytes)
	}
	b.addToChecksum(header)
	b.addToChecksum(payload)
	return f, payload, nil
}

func (b *reader) truncated(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return damaged("the file is cut short after byte %d", b.bytes)
	}
	return err
}

// dispatchData passes a frame's payload to the decoder of its part.
func (b *reader) dispatchData(number uint32, payload []byte) error {
	if b.validParts != nil && !b.validParts[number] {
		return nil
	}
	p := b.parts[number]
	if p == nil {
		if len(b.parts) == maxParts {
			return damaged("the file has more than %d parts", maxParts)
		}
		out, in := io.Pipe()
		p = &partReader{in: in, to: b.to}
		b.parts[number] = p
		b.all.Go(func() {
			if p.header, p.footer, p.err = snapshot.ReadInOrder(out, p); p.err == nil {
				p.err = p.flush(false)
			}
			out.CloseWithError(errDecoded)
		})
	}
	if _, err := p.in.Write(payload); err != nil {
		if p.err == nil {
			return damaged("unexpected data after the end of part %d", number)
		}
		if b.to != nil {
			return p.failure()
		}
	}
	return nil // verifyParts decides whether a broken part matters
}

// errDecoded: a part wants no more bytes.
var errDecoded = errors.New("unexpected trailing data after a group's snapshot in the backup")

// verifyParts checks that the valid parts are complete and match the end frame.
func (b *reader) verifyParts(end End) error {
	slots := [shard.Slots]bool{}
	for _, want := range end.Parts {
		p := b.parts[want.Number]
		switch {
		case p == nil:
			return damaged("part %d is missing", want.Number)
		case p.err != nil:
			return p.failure()
		case p.footer.Keys != want.Keys || p.footer.Sessions != want.Sessions:
			return damaged("part %d has %d keys and %d sessions instead of %d and %d", want.Number, p.footer.Keys, p.footer.Sessions, want.Keys, want.Sessions)
		}
		for _, r := range want.Slots {
			if r.From() > r.To() || r.To() >= shard.Slots {
				return damaged("part %d has the invalid slot range %v", want.Number, r)
			}
		}
		for slot := range shard.Each(want.Slots) {
			if slots[slot] {
				return damaged("slot %d appears twice", slot)
			}
			slots[slot] = true
		}
	}
	return nil
}

// partReader decodes a part.
type partReader struct {
	in *io.PipeWriter
	to Records // or nil

	// held is the latest chunk of a collection. Only the next record shows whether it is the last one.
	held struct {
		key, chunk []byte
		kind       uint8 // 0: none is held
		expireAt   int64
	}

	// The results, valid once its goroutine has ended.
	header snapshot.Header
	meta   fsm.BackupMeta
	footer snapshot.Footer
	err    error
}

var _ snapshot.Loader = (*partReader)(nil)

// failure is the error of a part whose goroutine has ended.
func (p *partReader) failure() error {
	if errors.Is(p.err, snapshot.ErrDamaged) {
		return fmt.Errorf("%w: %w", ErrDamaged, p.err)
	}
	return p.err
}

// Begin implements snapshot.Loader, as do the other methods.
func (p *partReader) Begin(_ snapshot.Header, meta []byte) error {
	if err := json.Unmarshal(meta, &p.meta); err != nil {
		return fmt.Errorf("%w: cannot decode the metadata section: %v", snapshot.ErrDamaged, err)
	}
	return nil
}

func (p *partReader) Slot(uint16, uint64, uint64) error { return nil }

func (p *partReader) Key(slot uint16, key, value []byte, kind uint8, expireAt int64, _, _ uint64) error {
	if shard.Slot(key) != slot {
		return fmt.Errorf("%w: key %.40q does not belong to slot %d", snapshot.ErrDamaged, key, slot)
	}
	if p.to == nil {
		return nil
	}
	more, h := kind&snapshot.More != 0, &p.held
	if more && (h.kind == 0 || !bytes.Equal(h.key, key)) {
		return fmt.Errorf("%w: key %.40q is missing the first part of its value", snapshot.ErrDamaged, key)
	}
	if err := p.flush(more); err != nil {
		return err
	}
	if kind == 0 {
		return p.to.Key(key, value, kind, expireAt, false)
	}
	h.key, h.chunk, h.kind, h.expireAt = append(h.key[:0], key...), append(h.chunk[:0], value...), kind, expireAt
	return nil
}

// flush passes the held chunk on.
func (p *partReader) flush(partial bool) error {
	h := p.held
	if h.kind == 0 {
		return nil
	}
	p.held.kind = 0
	return p.to.Key(h.key, h.chunk, h.kind, h.expireAt, partial)
}

func (p *partReader) Session(slot uint16, id []byte, seq uint64, active int64, reply []byte) error {
	if p.to == nil {
		return nil
	}
	return p.to.Session(slot, id, seq, active, reply)
}

func (p *partReader) Tombstone(uint16, []byte, uint64, uint64) error { return nil }
