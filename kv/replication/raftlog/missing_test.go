package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

// copyOfOpenLog returns the options of a copy of an open log, as kill -9 leaves it. The log has so many entries of 512 KiB.
func copyOfOpenLog(t *testing.T, store string, entries uint64) Options {
	t.Helper()
	opts := Options{Dir: t.TempDir(), Store: store}
	l := open(t, opts, 0)
	for index := uint64(1); index <= entries; index++ {
		if err := l.StoreLog(&raft.Log{Index: index, Term: 1, Data: make([]byte, 512<<10)}); err != nil {
			t.Fatal(err)
		}
	}
	copied := Options{Dir: t.TempDir(), Store: store}
	if err := os.CopyFS(copied.Dir, os.DirFS(opts.Dir)); err != nil {
		t.Fatal(err)
	}
	return copied
}

func newestSegment(t *testing.T, dir string) string {
	t.Helper()
	all, err := Segments(filepath.Join(dir, "wal"))
	if err != nil || len(all) == 0 {
		t.Fatalf("segments: %v, %v", all, err)
	}
	return all[len(all)-1].Path
}

func TestMissingFileIsDamage(t *testing.T) {
	for _, c := range []struct {
		name, store string
		entries     uint64
		file        string // empty: the newest segment
	}{
		{"only segment", WAL, 1, ""},
		{"second segment", WAL, 3, ""},
		{"folder of segments", WAL, 1, "wal"},
		{"log.db", BoltDB, 1, "log.db"},
	} {
		t.Run(c.name, func(t *testing.T) {
			opts := copyOfOpenLog(t, c.store, c.entries)
			path := filepath.Join(opts.Dir, c.file)
			if c.file == "" {
				path = newestSegment(t, opts.Dir)
			}
			if err := os.RemoveAll(path); err != nil {
				t.Fatal(err)
			}
			wantDamage(t, opts)
		})
	}
}

// wantDamage opens a log twice: a failed start must neither repair the evidence nor keep a file locked.
func wantDamage(t *testing.T, opts Options) {
	t.Helper()
	for range 2 {
		l, err := Open(opts)
		if err == nil {
			err = errors.Join(l.Check(0), l.Close())
		}
		if !errors.Is(err, ErrDamaged) {
			t.Fatalf("the log opens with %v", err)
		}
	}
}

// bbolt falls back to its previous transaction if the newest meta page is damaged. raft-wal would then delete the segment.
func TestOldListOfSegmentsIsDamage(t *testing.T) {
	old, opts := copyOfOpenLog(t, WAL, 1), copyOfOpenLog(t, WAL, 3)
	newest, list := newestSegment(t, opts.Dir), filepath.Join("wal", "wal-meta.db")
	if err := os.Rename(filepath.Join(old.Dir, list), filepath.Join(opts.Dir, list)); err != nil {
		t.Fatal(err)
	}
	wantDamage(t, opts)
	if _, err := os.Stat(newest); err != nil {
		t.Error(err)
	}
}

func TestShortNumberIsDamage(t *testing.T) {
	for _, key := range []string{"CurrentTerm", string(keyEnd), string(keyFormat)} {
		opts := copyOfOpenLog(t, WAL, 1)
		stable, err := openStable(filepath.Join(opts.Dir, "raft.db"))
		if err == nil {
			err = errors.Join(stable.Set([]byte(key), []byte{1}), stable.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
		wantDamage(t, opts)
	}
}

func TestKeysOutOfOrderAreDamage(t *testing.T) {
	opts := copyOfOpenLog(t, BoltDB, 3)
	path := filepath.Join(opts.Dir, "log.db")
	file, err := os.ReadFile(path)
	if err == nil {
		second, ninth := binary.BigEndian.AppendUint64(nil, 2), binary.BigEndian.AppendUint64(nil, 9)
		err = os.WriteFile(path, bytes.ReplaceAll(file, append(second, 0x86), append(ninth, 0x86)), 0o600) // a key, and the start of its value
	}
	if err != nil {
		t.Fatal(err)
	}
	wantDamage(t, opts)
}

// raft-wal lists a segment before it creates the file. A crash in between loses nothing.
func TestSegmentThatWasNeverCreatedIsNoDamage(t *testing.T) {
	opts := copyOfOpenLog(t, WAL, 3)
	stable, err := openStable(filepath.Join(opts.Dir, "raft.db"))
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(os.Remove(newestSegment(t, opts.Dir)), newestFile{stable}.set(filepath.Base(newestSegment(t, opts.Dir))), stable.Close())
	if err != nil {
		t.Fatal(err)
	}
	if first, last := open(t, opts, 0).Bounds(); first != 1 || last != 2 {
		t.Errorf("the log has entries %d to %d", first, last)
	}
}

// Open stops at the first damage, so it cannot always report that the end is lost too.
func TestLostEndIsFoundWithoutMetadata(t *testing.T) {
	cut := func(size int64) func(string) error { return func(path string) error { return os.Truncate(path, size) } }
	intact := func(string) error { return nil }
	for _, c := range []struct {
		name    string
		entries uint64
		change  func(lastSegment string) error
		lost    bool
	}{
		{"intact first segment", 1, intact, false},
		{"intact second segment", 3, intact, false},
		{"deleted", 3, os.Remove, true},
		{"cut", 1, cut(4096), true},
		{"cut to the size of a first segment", 5, cut(firstSegmentSize), true},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := copyOfOpenLog(t, WAL, c.entries).Dir
			err := errors.Join(c.change(newestSegment(t, dir)), os.Remove(dir+"/raft.db"), os.Remove(dir+"/wal/wal-meta.db"))
			if err != nil {
				t.Fatal(err)
			}
			if got := EndUnreadable(dir); got != c.lost {
				t.Errorf("EndUnreadable is %v", got)
			}
		})
	}
}
