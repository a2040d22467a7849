package restore

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"raftkv/kv/admin/backup"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/rdb"
)

// File is a file that keys can be restored from. It has been read to its end and is intact.
type File struct {
	Keys        uint64        // that can be restored; 0 if it is not known, since they must match a pattern
	Unsupported []Unsupported // contents that cannot be restored
	Warnings    []string      // for the user
	Source      Source

	pattern []byte // nil: all keys
}

// Unsupported counts one kind of content that a cluster cannot hold.
type Unsupported struct {
	What  string   `json:"what"`
	Count int64    `json:"count"`
	Some  []string `json:"some,omitempty"` // keys; empty if it is something else
}

// UnsupportedKeys returns how many keys are left out.
func (f *File) UnsupportedKeys() (n int64) {
	for _, l := range f.Unsupported {
		if len(l.Some) > 0 {
			n += l.Count
		}
	}
	return n
}

// noteUnsupported records content that cannot be restored; key is nil if it is not a key.
func (f *File) noteUnsupported(what string, key []byte) {
	if key != nil && !f.matches(key) {
		return
	}
	i, found := slices.BinarySearchFunc(f.Unsupported, what, func(l Unsupported, what string) int { return cmp.Compare(l.What, what) })
	if !found {
		f.Unsupported = slices.Insert(f.Unsupported, i, Unsupported{What: what})
	}
	l := &f.Unsupported[i]
	if l.Count++; key != nil && len(l.Some) < 3 {
		l.Some = append(l.Some, fmt.Sprintf("%.40q", key))
	}
}

func (f *File) matches(name []byte) bool { return f.pattern == nil || command.Match(f.pattern, name) }

// Open reads a file to its end and returns what it holds, or the keys of it that match a pattern; an empty one matches
// all. It takes backups, files of commands, and Redis's RDB and append-only files, each also in gzip. path may also be
// Redis's appendonlydir or its manifest.
func Open(path, pattern string) (*File, error) {
	if err := command.CheckPattern([]byte(pattern)); err != "" {
		return nil, err
	}
	if path == "-" {
		return nil, errors.New("cannot restore from standard input, which can only be read once: save it to a file first")
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	f := new(File)
	if pattern != "" {
		f.pattern = []byte(pattern)
	}
	switch {
	case info.IsDir():
		err = f.openFolder(path)
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("cannot restore from %s: not a regular file; save the data to a file first", path)
	case strings.HasSuffix(path, manifestSuffix):
		err = f.openManifest(path)
	default:
		err = f.open(path)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if f.pattern != nil {
		f.Keys, f.Source = 0, f.filterByPattern(f.Source)
	}
	return f, nil
}

// adviceByMagic maps the magic numbers of files that must be converted first to advice for the user.
var adviceByMagic = map[string]string{
	"\x28\xb5\x2f\xfd": "it is compressed with zstd: unpack it first",
	"\xfd7zXZ":         "it is compressed with xz: unpack it first",
	"BZh":              "it is compressed with bzip2: unpack it first",
	"\x04\x22\x4d\x18": "it is compressed with lz4: unpack it first",
	"PK\x03\x04":       "it is a zip archive: unpack it first",
	"\xff\xfe":         "it is text in UTF-16: convert it with `iconv -f UTF-16 -t UTF-8`",
	"\xfe\xff":         "it is text in UTF-16: convert it with `iconv -f UTF-16 -t UTF-8`",
}

// open detects the format of a single file by its first bytes.
func (f *File) open(path string) error {
	var start []byte
	if err := withReader(path, func(in *bufio.Reader) (err error) {
		start, err = peek(in, 512)
		return err
	}); err != nil {
		return err
	}
	for magic, advice := range adviceByMagic {
		if bytes.HasPrefix(start, []byte(magic)) {
			return errors.New(advice)
		}
	}
	const tarMagicAt = 257
	if err := checkNoOtherParts(path); err != nil {
		return err
	}
	f.warnIfPartOfManifest(path)
	switch {
	case len(start) == 0:
		return errors.New("the file is empty")
	case backup.IsFile(start):
		return f.openBackup(path)
	case rdb.IsFile(start):
		return f.openRDB(path)
	case bytes.HasPrefix(start[min(tarMagicAt, len(start)):], []byte("ustar\x00")), bytes.HasPrefix(start[min(tarMagicAt, len(start)):], []byte("ustar  \x00")):
		return errors.New("the file is a tar archive: unpack it first")
	}
	s := newEmulator(f)
	if err := s.load(path, isAppendOnly(start), true); err != nil {
		return err
	}
	return s.finish()
}

func (f *File) filterByPattern(from Source) Source {
	return func(fn func(Record) error) error {
		return from(func(r Record) error {
			// A session would deduplicate writes to keys that the pattern leaves out.
			if r.Session != nil || !f.matches(database.Name(r.Key)) {
				return nil
			}
			return fn(r)
		})
	}
}

// withReader calls fn with the contents of a file, which it unpacks if it is in gzip.
func withReader(path string, fn func(*bufio.Reader) error) error {
	const buffer = 1 << 20
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	in := bufio.NewReaderSize(f, buffer)
	if start, err := peek(in, 2); err != nil {
		return err
	} else if string(start) != "\x1f\x8b" {
		return fn(in)
	}
	unpacked, err := gzip.NewReader(in)
	if err != nil {
		return gzipError(err)
	}
	return fn(bufio.NewReaderSize(gzipReader{unpacked}, buffer))
}

// gzipReader keeps a damaged archive from looking like a file that a crash has cut short.
type gzipReader struct{ in io.Reader }

func (r gzipReader) Read(p []byte) (int, error) {
	n, err := r.in.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = gzipError(err)
	}
	return n, err
}

func gzipError(err error) error { return errors.New("the gzip file is damaged: " + err.Error()) }

// peek returns the next n bytes, or fewer at the end, and leaves them unread.
func peek(in *bufio.Reader, n int) ([]byte, error) {
	b, err := in.Peek(n)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b, err
}

// VerifyBackup is backup.Verify for a file, which may be compressed with gzip.
func VerifyBackup(path string) (contents backup.Contents, err error) {
	err = withReader(path, func(in *bufio.Reader) (err error) {
		contents, err = backup.Verify(in)
		return err
	})
	return contents, err
}

func (f *File) openBackup(path string) error {
	contents, err := VerifyBackup(path)
	if err != nil {
		return err
	}
	each := func(fn func(Record) error) backupRecords { return fn }
	if !contents.Databases {
		each = func(fn func(Record) error) backupRecords {
			return func(r Record) error {
				if r.Session == nil && database.IsReserved(r.Key) { // as in fsm, raise
					r.Key = append([]byte{0}, r.Key...)
				}
				return fn(r)
			}
		}
	}
	f.Keys, f.Source = contents.Keys, func(fn func(Record) error) error {
		return withReader(path, func(in *bufio.Reader) error { return backup.Read(in, contents, each(fn)) })
	}
	return nil
}

// backupRecords adapts the contents of a backup to Records.
type backupRecords func(Record) error

func (f backupRecords) Key(key, value []byte, kind uint8, expireAt int64, partial bool) error {
	return f(Record{Key: key, Value: value, Kind: kind, ExpireAt: expireAt, Partial: partial})
}

func (f backupRecords) Session(slot uint16, id []byte, seq uint64, _ int64, reply []byte) error {
	return f(Record{Key: id, Value: reply, Session: &Session{slot, seq}})
}
