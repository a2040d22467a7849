package raftlog

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
)

// A crash while a file of the log is being made leaves one that is not taken for damage.
func TestCrashWhileAFileIsMade(t *testing.T) {
	for name, crash := range map[string]func(dir string) error{
		"segment": func(dir string) error {
			files, err := filepath.Glob(filepath.Join(dir, "wal", "*.wal"))
			if err != nil || len(files) != 1 {
				return errors.Join(err, errors.New("there is no segment, or more than one"))
			}
			return errors.Join(forgetNewestFile(dir), os.Truncate(files[0], 0), os.Rename(files[0], files[0]+unfinished))
		},
		"raft.db": func(dir string) error {
			return errors.Join(os.RemoveAll(filepath.Join(dir, "wal")),
				os.Remove(filepath.Join(dir, "raft.db")), os.WriteFile(filepath.Join(dir, "raft.db"+unfinished), []byte("half"), 0o600))
		},
		"raft.db of an older version": func(dir string) error {
			return errors.Join(os.RemoveAll(filepath.Join(dir, "wal")), os.Truncate(filepath.Join(dir, "raft.db"), 0))
		},
		"log.db": func(dir string) error {
			path := filepath.Join(dir, "log.db")
			return errors.Join(forgetNewestFile(dir), os.Remove(path), os.WriteFile(path+unfinished, []byte("half"), 0o600))
		},
		"log.db of an older version": func(dir string) error {
			return errors.Join(forgetNewestFile(dir), os.Truncate(filepath.Join(dir, "log.db"), 0))
		},
	} {
		t.Run(name, func(t *testing.T) {
			opts := Options{Dir: t.TempDir(), Store: WAL}
			if strings.HasPrefix(name, "log.db") {
				opts.Store = BoltDB
			}
			open(t, opts, 0).Close()
			if err := crash(opts.Dir); err != nil {
				t.Fatal(err)
			}
			l := open(t, opts, 0)
			fill(t, l, 1, 3)
			l.Close()
			left, err := filepath.Glob(filepath.Join(opts.Dir, "*", "*"+unfinished))
			beside, _ := filepath.Glob(filepath.Join(opts.Dir, "*"+unfinished))
			if left = append(left, beside...); err != nil || len(left) > 0 {
				t.Errorf("%q are left, %v", left, err)
			}
		})
	}
}

// forgetNewestFile removes the record that raft.db gets when a file of the log is complete.
func forgetNewestFile(dir string) error {
	stable, err := openStable(filepath.Join(dir, "raft.db"))
	if err != nil {
		return err
	}
	return errors.Join(newestFile{stable}.set(""), stable.Close())
}

// Early releases have not recorded log.db, but the term shows that it was in use.
func TestEmptiedLogOfEarlyReleaseIsDamage(t *testing.T) {
	opts := Options{Dir: t.TempDir(), Store: BoltDB}
	l := open(t, opts, 0)
	err := errors.Join(l.SetUint64([]byte("CurrentTerm"), 1), l.Close(),
		forgetNewestFile(opts.Dir), os.Truncate(filepath.Join(opts.Dir, "log.db"), 0))
	if err != nil {
		t.Fatal(err)
	}
	wantDamage(t, opts)
}

// An empty raft.db beside a log has lost its votes, and so has one that is missing.
func TestLostVotesAreDamage(t *testing.T) {
	for _, store := range []string{WAL, BoltDB} {
		for name, lose := range map[string]func(string) error{"empty": func(path string) error { return os.Truncate(path, 0) }, "missing": os.Remove} {
			opts := Options{Dir: filepath.Join(t.TempDir(), "copy [1]"), Store: store}
			if err := os.Mkdir(opts.Dir, 0o700); err != nil {
				t.Fatal(err)
			}
			open(t, opts, 0).Close()
			if err := lose(filepath.Join(opts.Dir, "raft.db")); err != nil {
				t.Fatal(err)
			}
			if err := reopen(opts, 0); !errors.Is(err, ErrDamaged) {
				t.Errorf("%s, %s: it opens: %v", store, name, err)
			}
		}
	}
}

// A file of a newer format must not count as damaged, because damaged files are quarantined.
func TestNewerFormatIsNoDamage(t *testing.T) {
	entry := appendEntry(nil, &raft.Log{Index: 1, Term: 1, Data: []byte("x")}, 1)
	entry[4]++
	binary.LittleEndian.PutUint32(entry, crc32.Checksum(entry[4:], castagnoli))
	_, err := decodeEntry(entry, new(raft.Log))
	if err = openError("wal", err); !errors.Is(err, ErrNewer) || errors.Is(err, ErrDamaged) {
		t.Error(err)
	}

	path := filepath.Join(t.TempDir(), "raft.db")
	stable, err := openStable(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(stable.SetUint64(keyFormat, stableFormat+1), stable.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := openStable(path); !errors.Is(err, ErrNewer) || errors.Is(err, ErrDamaged) {
		t.Error(err)
	}
}

// crowded is a disk that refuses new segments for a while, and may leave a part of one.
type crowded struct {
	types.SegmentFiler
	refuse atomic.Int32
}

func (c *crowded) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	if c.refuse.Add(-1) >= 0 {
		return nil, errors.New("no space left on device")
	}
	return c.SegmentFiler.Create(info)
}

// tight is a disk without free space.
type tight struct {
	types.SegmentFiler
	dir string
}

func (d tight) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	files, err := Segments(d.dir)
	for _, s := range files {
		if info, err := os.Stat(s.Path); err == nil && info.Size() > 0 {
			return nil, errors.New("no space left on device")
		}
	}
	if err != nil {
		return nil, err
	}
	return d.SegmentFiler.Create(info)
}

// When an installed snapshot replaces the whole log, the next segment can use the freed space.
func TestLogMakesRoomForItsSuccessor(t *testing.T) {
	s := openOfSegments(t, t.TempDir(), 1<<20)
	for i := uint64(1); i <= 4; i++ {
		if err := s.StoreLogs([]*raft.Log{{Index: i, Term: 1, Data: make([]byte, 600<<10)}}); err != nil {
			t.Fatal(err)
		}
	}
	s.settle() // or the segment behind a full one is still being made
	s.segments.SegmentFiler = tight{s.segments.SegmentFiler, s.dir}
	gone := make(chan error, 1)
	go func() { gone <- s.DeleteRange(1, 4) }()
	select {
	case err := <-gone:
		if err != nil {
			t.Fatal(err)
		}
	case <-time.After(10 * time.Second):
		t.Fatal("the old log waits for the room that it has itself")
	}
	if err := s.StoreLogs([]*raft.Log{{Index: 5, Term: 2}}); err != nil {
		t.Error(err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

// A log that finds no room for its next segment goes on when there is some again, and one
// that is closed before opens again.
func TestNoRoomForTheNextSegment(t *testing.T) {
	for _, back := range []bool{true, false} {
		dir := t.TempDir()
		var told strings.Builder
		retrier := newRetrier(hclog.New(&hclog.LoggerOptions{Output: &told}))
		s, err := openWAL(dir, 1<<20, files{opts: Options{Logger: hclog.NewNullLogger()}, retrier: retrier})
		if err != nil {
			t.Fatal(err)
		}
		retrier.begin()
		disk := &crowded{SegmentFiler: s.segments.SegmentFiler}
		s.segments.SegmentFiler = disk
		disk.refuse.Store(3)
		if !back {
			disk.refuse.Store(1 << 30)
		}
		last := uint64(5)
		if !back {
			last = 2 // fill the first segment
		}
		for i := uint64(1); i <= last; i++ {
			if err := s.StoreLogs([]*raft.Log{{Index: i, Term: 1, Data: make([]byte, 600<<10)}}); err != nil {
				t.Fatalf("entry %d: %v", i, err)
			}
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(told.String(), "next segment") {
			t.Errorf("the log says nothing: %s", told.String())
		}
		if s, err = openWAL(dir, 1<<20, files{opts: Options{Logger: hclog.NewNullLogger()}}); err != nil {
			t.Fatal(err)
		}
		if got := s.lastOnDisk(); got != last {
			t.Errorf("it ends at %d, want %d", got, last)
		}
		if err := s.StoreLogs([]*raft.Log{{Index: last + 1, Term: 1}}); err != nil {
			t.Error(err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}
