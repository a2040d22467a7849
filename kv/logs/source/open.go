package source

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/klauspost/compress/zstd"

	"raftkv/kv/platform/descriptor"
)

// SampleBytes is how much of a file is looked at before it is read.
const SampleBytes = 64 << 10

// maxWindow bounds what a zstd stream may ask for, in bytes.
const maxWindow = 32 << 20

// File is an open file. It is used by one goroutine, but for ReadAt.
type File struct {
	Path string

	f    *os.File
	r    io.Reader // decompressed, and as UTF-8
	size int64     // -1 if it cannot be sought in
	// written is when it was written to last, in ns since 1970; 0 if nobody knows.
	written int64
	done    func()
}

// Open opens a file or, for "-", stdin, and sees how it is compressed.
func Open(path string, stdin io.Reader) (*File, error) {
	if path == Stdin {
		return OpenPipe(path, stdin)
	}
	in, err := descriptor.Open(path)
	if err != nil {
		return nil, err
	}
	f := &File{Path: path, f: in, size: -1, done: func() { in.Close() }}
	info, err := in.Stat()
	if err == nil && info.IsDir() {
		err = fmt.Errorf("%s is a folder, not a log file", path)
	}
	if err != nil {
		f.done()
		return nil, err
	}
	f.written = info.ModTime().UnixNano()
	if !info.Mode().IsRegular() {
		return f.unpacked(in)
	}
	var start [512]byte
	n, err := in.ReadAt(start[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		f.done()
		return nil, err
	}
	is := func(magic string) bool { return bytes.HasPrefix(start[:n], []byte(magic)) }
	if compressionOf(is).name == "" && !is(littleEndian) && !is(bigEndian) && !is(journalExportPrefix) && !isArchive(start[:n]) {
		f.size, f.r = info.Size(), in
		if is("#") && bytes.Contains(start[:n], []byte(dateLine)) {
			f.written = f.named()
		}
		return f, nil
	}
	return f.unpacked(in)
}

// dateLine begins a line that web servers of Microsoft write before the clocks of a day (W3C extended log
// format).
const dateLine = "\n#Date: "

// named returns the end of the day that the last dateLine names: who has copied the file has changed the
// time when it was written to.
func (f *File) named() int64 {
	last := f.written
	in := bufio.NewReaderSize(io.NewSectionReader(f.f, 0, f.size), SampleBytes)
	for {
		line, err := in.ReadSlice('\n')
		if text, found := bytes.CutPrefix(line, []byte(dateLine[1:])); found && len(text) >= len(time.DateOnly) {
			if day, err := time.ParseInLocation(time.DateOnly, string(text[:len(time.DateOnly)]), time.Local); err == nil {
				last = day.AddDate(0, 0, 1).UnixNano() - 1
			}
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return last
		}
	}
}

// OpenPipe is Open for a pipe that in reads.
func OpenPipe(path string, in io.Reader) (*File, error) {
	f := &File{Path: path, size: -1, done: func() {}}
	return f.unpacked(in)
}

// unpacked returns the file with what in has, or closes it.
func (f *File) unpacked(in io.Reader) (*File, error) {
	if err := f.decompress(bufio.NewReaderSize(in, SampleBytes)); err != nil {
		f.done()
		return nil, err
	}
	return f, nil
}

func (f *File) decompress(in *bufio.Reader) error {
	p := compressionOf(func(magic string) bool { return begins(in, magic) })
	if p.unpack != "" {
		return &UnsupportedFormatError{f.Path, "compressed with " + p.name, p.unpack}
	}
	switch p.name {
	case "gzip":
		z, err := gzip.NewReader(in)
		if err != nil {
			return fmt.Errorf("%s: %w", nameOf(f.Path), err)
		}
		f.r = &gzipMembers{in: in, member: z}
	case "zstd":
		z, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return fmt.Errorf("%s: %w", nameOf(f.Path), err)
		}
		closeFile := f.done
		f.r, f.done = z, func() { z.Close(); closeFile() }
	case "bzip2":
		f.r = bzip2.NewReader(in)
	default:
		f.r = in
	}
	return f.decode()
}

// decode makes lines in UTF-8 of UTF-16, as PowerShell writes it, and of what journalctl
// exports.
func (f *File) decode() error {
	in, ok := f.r.(*bufio.Reader)
	if !ok {
		in = bufio.NewReaderSize(f.r, SampleBytes)
		f.r = in
	}
	if f.f != nil {
		if start, _ := in.Peek(512); isArchive(start) {
			return &UnsupportedFormatError{f.Path, "an archive", "tar -xOf %s"}
		}
	}
	switch {
	case begins(in, littleEndian), begins(in, bigEndian):
		f.r = &utf16Reader{in: in, little: begins(in, littleEndian)}
	case begins(in, journalExportPrefix):
		f.r = &journalReader{in: in}
	}
	return nil
}

// begins reports whether text comes next. It waits for no more of a pipe than it must: more
// may never come.
func begins(in *bufio.Reader, text string) bool {
	for n := 1; n <= len(text); n++ {
		if b, _ := in.Peek(n); string(b) != text[:n] {
			return false
		}
	}
	return true
}

// Size is the length of a file that can be sought in.
func (f *File) Size() int64 { return f.size }

// Written is when the file was written to last, in nanoseconds since 1970; 0 if nobody
// knows, as of a pipe.
func (f *File) Written() int64 { return f.written }

// Seekable reports whether Sample, SeekTo and Probe can be used.
func (f *File) Seekable() bool { return f.size >= 0 }

// Sample returns the beginning of a file that can be sought in.
func (f *File) Sample() ([]byte, error) { return f.linesAt(0, SampleBytes) }

// SeekTo makes Read begin at from and end at to.
func (f *File) SeekTo(from, to int64) {
	f.r = io.NewSectionReader(f.f, from, to-from)
}

// Read reads decompressed bytes.
func (f *File) Read(b []byte) (int, error) {
	n, err := f.r.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("%s: %w", nameOf(f.Path), err)
	}
	return n, err
}

// Close closes the file. Nothing was written, so no error can matter.
func (f *File) Close() { f.done() }
