package source

import (
	"bytes"
	"errors"
	"io"
	"iter"
	"os"
)

// markBytes is how many bytes at each end of the part that was read show whether a file was overwritten.
const markBytes = 1024

// Growing decodes a file that is still being written. Decoders cannot resume after an end of file. So the decoder runs as a
// coroutine, which is suspended at the current end instead of seeing it.
type Growing struct {
	file        *os.File
	offset      int64
	first, last []byte // of the bytes before offset
	overwritten bool
	finished    bool

	next func() ([]byte, error, bool)
	stop func()
}

// NewGrowing reads f from an offset on. The caller must call Close, which leaves f open.
func NewGrowing(f *os.File, offset int64) *Growing {
	g := &Growing{file: f, offset: offset}
	g.next, g.stop = iter.Pull2(g.decode)
	return g
}

// Next returns more text, which is valid until the next call, or nothing at the current end.
func (g *Growing) Next() ([]byte, error) {
	text, err, _ := g.next()
	return text, err
}

// Offset is the position in the file up to which it was read.
func (g *Growing) Offset() int64 { return g.offset }

// Overwritten reports whether Next has stopped because bytes that it had read are gone or have changed.
func (g *Growing) Overwritten() bool { return g.overwritten }

// Finish reads no more of the file, and returns the text that the decoder still has.
func (g *Growing) Finish() (rest []byte, err error) {
	g.finished = true
	for text, failed, more := g.next(); more; text, failed, more = g.next() {
		rest, err = append(rest, text...), errors.Join(err, failed)
	}
	return rest, err
}

// Close ends the coroutine.
func (g *Growing) Close() { g.stop() }

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

func (g *Growing) decode(yield func([]byte, error) bool) {
	open := true
	emit := func(text []byte, err error) { open = open && yield(text, err) }
	raw := readerFunc(func(b []byte) (int, error) {
		for open && !g.finished {
			n, err := g.readRaw(b)
			if n > 0 {
				return n, nil
			}
			emit(nil, err)
		}
		return 0, io.EOF
	})
	f, err := OpenPipe(g.file.Name(), raw)
	if err == nil {
		defer f.Close()
	}
	for buf := make([]byte, SampleBytes); err == nil && open; {
		var n int
		if n, err = f.Read(buf); n > 0 {
			emit(buf[:n], nil)
		}
	}
	if !errors.Is(err, io.EOF) {
		emit(nil, err)
	}
	_, _ = io.Copy(io.Discard, raw) // never fails; a damaged file may still be overwritten
}

// readRaw compares the marks after the read, so that it returns no bytes from the middle of a new content.
func (g *Growing) readRaw(b []byte) (int, error) {
	n, err := g.file.ReadAt(b, g.offset)
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	g.overwritten = g.overwritten || !g.has(g.first, 0) || !g.has(g.last, g.offset-int64(len(g.last)))
	if g.overwritten {
		return 0, nil
	}
	if g.offset == int64(len(g.first)) {
		g.first = append(g.first, b[:min(n, markBytes-len(g.first))]...)
	}
	g.last = append(g.last, b[max(0, n-markBytes):n]...)
	g.last = g.last[max(0, len(g.last)-markBytes):]
	g.offset += int64(n)
	return n, nil
}

func (g *Growing) has(mark []byte, offset int64) bool {
	var found [markBytes]byte
	n, _ := g.file.ReadAt(found[:len(mark)], offset) // a short read differs
	return bytes.Equal(found[:n], mark)
}
