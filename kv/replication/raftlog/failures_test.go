package raftlog

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// Options.Cut protects committed entries from a truncation, and has no say in a compaction.
func TestRefusedTruncationKeepsTheEntries(t *testing.T) {
	var asked uint64
	refusal := errors.New("committed")
	l := open(t, Options{Dir: t.TempDir(), Cut: func(from uint64) error { asked = from; return refusal }}, 0)
	fill(t, l, 1, 5)
	for from := uint64(2); from <= 5; from++ {
		if err := l.DeleteRange(from, 5); !errors.Is(err, refusal) || asked != from {
			t.Errorf("a truncation from %d: %v, after a question about %d", from, err, asked)
		}
		expect(t, l, 1, 5)
	}
	must(t, l.DeleteRange(1, 2), l.DeleteRange(3, 5))
}

// Options.Faults fails a write before it reaches the engine. Here the engine itself fails.
func TestErrorsOfTheEngineAreReturned(t *testing.T) {
	eachStore(t, func(t *testing.T, store string) {
		for name, call := range map[string]func(*Log) error{
			"append":  func(l *Log) error { return l.StoreLog(entry(3, 1)) },
			"delete":  func(l *Log) error { return l.DeleteRange(2, 2) },
			"term":    func(l *Log) error { return l.SetUint64(keyTerm, 2) },
			"vote":    func(l *Log) error { return l.Set([]byte(keyVoteCandidate), []byte("n1")) },
			"compare": func(l *Log) error { return l.DiscardIfDiverged(2, 1) },
		} {
			l := open(t, Options{Dir: t.TempDir(), Store: store}, 0)
			fill(t, l, 1, 2)
			closeEngine := l.entries.Close
			if s, ok := l.entries.(*walStore); ok {
				closeEngine = s.WAL.Close
			}
			must(t, closeEngine(), l.stable.Close())
			l.cache.clear()
			if err := call(l); err == nil || l.Durable() > 2 {
				t.Errorf("%s: %v, and entries up to %d count as durable", name, err, l.Durable())
			}
		}
	})
}

type (
	unwritableFile  struct{ diskFile }
	unflushableFile struct{ diskFile }
)

func (unwritableFile) Fd() uintptr                        { return ^uintptr(0) }
func (unwritableFile) WriteAt([]byte, int64) (int, error) { return 0, syscall.EIO }
func (unflushableFile) Sync() error                       { return syscall.EIO }

func TestSegmentCountsOnlyFlushedEntries(t *testing.T) {
	f := newFiler(t.TempDir(), tailFiles{})
	f.entries = []*raft.Log{entry(1, 1)}
	info := types.SegmentInfo{BaseIndex: 1, MinIndex: 1, SizeLimit: 4096}
	file, err := f.files.create(f.dir, segmentName(info), 4096)
	must(t, err)
	defer file.Close()
	must(t, newTailWriter(f, file, info).Append(make([]types.LogEntry, 1)))
	for _, failing := range []diskFile{unwritableFile{file.diskFile}, unflushableFile{file.diskFile}} {
		file.diskFile, file.synced = failing, false
		w := newTailWriter(f, file, info)
		if err := w.Append(make([]types.LogEntry, 1)); err == nil || w.LastIndex() != 0 {
			t.Errorf("an append to %T: %v, last index %d", failing, err, w.LastIndex())
		}
		if err := w.recover(1); err == nil || w.LastIndex() != 0 { // the entry may be only in the page cache
			t.Errorf("the recovery of %T: %v, last index %d", failing, err, w.LastIndex())
		}
	}
}

// A replay must not get the previous entry again instead.
func TestDamageAfterTheStartFailsReads(t *testing.T) {
	eachStore(t, func(t *testing.T, store string) {
		l := open(t, Options{Dir: t.TempDir(), Store: store}, 0)
		fill(t, l, 1, 5)
		l.cache.clear()
		paths, err := l.entries.(fileStore).files()
		must(t, err)
		b, err := os.ReadFile(paths[0])
		must(t, err)
		f, err := os.OpenFile(paths[0], os.O_WRONLY, 0) // without truncation, because bbolt has mapped it
		must(t, err)
		_, err = f.Write(bytes.ReplaceAll(b, []byte("data-3-"), []byte("dada-3-")))
		must(t, err, f.Close())

		read := 0
		if err := l.Each(1, 5, func(*raft.Log) error { read++; return nil }); !errors.Is(err, ErrDamaged) || read != 2 {
			t.Errorf("Each returns %v after %d entries", err, read)
		}
		for index := uint64(1); index <= 5; index++ {
			if err := l.GetLog(index, new(raft.Log)); errors.Is(err, ErrDamaged) != (index == 3) {
				t.Errorf("entry %d: %v", index, err)
			}
		}
	})
}

// Only this error makes Raft send a snapshot.
func TestEntryCompactedDuringARead(t *testing.T) {
	eachStore(t, func(t *testing.T, store string) {
		l := open(t, Options{Dir: t.TempDir(), Store: store}, 0)
		fill(t, l, 1, 3)
		must(t, l.entries.DeleteRange(1, 3))
		l.cache.clear()
		if err := l.GetLog(1, new(raft.Log)); err != raft.ErrLogNotFound { //nolint:errorlint // as Raft compares it
			t.Error(err)
		}
	})
}

func TestFallingTermIsDamage(t *testing.T) {
	eachStore(t, func(t *testing.T, store string) {
		opts := Options{Dir: t.TempDir(), Store: store}
		l := open(t, opts, 0)
		must(t, l.StoreLogs([]*raft.Log{entry(1, 2), entry(2, 1)}), l.Close())
		if err := reopen(opts, 0); !errors.Is(err, ErrDamaged) {
			t.Errorf("it opens: %v", err)
		}
	})
}

func TestShortVoteIsDamage(t *testing.T) {
	l := open(t, Options{Dir: t.TempDir()}, 0)
	must(t, l.stable.Set([]byte(keyVote), make([]byte, 7)))
	if _, err := l.GetUint64([]byte(keyVoteTerm)); !errors.Is(err, ErrDamaged) {
		t.Errorf("the vote is read: %v", err)
	}
}

// A damaged length can make a frame seem to cover all later appends, which were acknowledged.
func TestDamagedFrameHeaderIsNoTornWrite(t *testing.T) {
	opts := Options{Dir: t.TempDir(), Store: WAL}
	l := open(t, opts, 0)
	fill(t, l, 1, 5)
	must(t, l.Close(), crashed(opts))
	for _, offset := range []uint32{0, 4, 5, 6, 7} { // the kind and the length
		var intact []byte
		spoil(t, opts.Dir, WAL, func(_ string, b []byte) []byte {
			intact = bytes.Clone(b)
			b[entryFrames(b)[2]+offset] ^= 0x20
			return b
		})
		if err := reopen(opts, 0); !errors.Is(err, ErrDamaged) {
			t.Fatalf("with byte %d of a frame damaged it opens: %v", offset, err)
		}
		spoil(t, opts.Dir, WAL, func(string, []byte) []byte { return intact })
	}
}

// The repair of a full segment must agree with the newest file that raft.db records, or later starts report damage.
func TestRestartsAfterACrashInAFullSegment(t *testing.T) {
	for _, torn := range []bool{false, true} {
		dir, opts := t.TempDir(), Options{Dir: t.TempDir()}
		l := open(t, Options{Dir: dir}, 0)
		must(t, os.CopyFS(opts.Dir, os.DirFS(dir)))
		segment, large := filepath.Join("wal", l.entries.(*walStore).tailName()), entry(1, 1)
		large.Data = append(large.Data, make([]byte, firstSegmentSize)...)
		must(t, l.StoreLog(large), l.Close())
		b, err := os.ReadFile(filepath.Join(dir, segment))
		must(t, err)
		last := uint64(1)
		if torn {
			b[2000], last = 1, 0
		}
		must(t, os.WriteFile(filepath.Join(opts.Dir, segment), b, 0o600))
		for range 2 {
			l = open(t, opts, 0)
			last++
			fill(t, l, last, last)
			expect(t, l, 1, last)
			must(t, l.Close())
		}
	}
}

// With the wrong engine, a recovery would find no entries.
func TestStoreOfAnIncompleteFolder(t *testing.T) {
	eachStore(t, func(t *testing.T, store string) {
		for _, lost := range [][]string{{"raft.db"}, {"wal", "log.db"}} {
			dir := t.TempDir()
			if got := StoreOf(dir); got != "" {
				t.Errorf("an empty folder has the store %q", got)
			}
			must(t, open(t, Options{Dir: dir, Store: store}, 0).Close())
			for _, name := range lost {
				must(t, os.RemoveAll(filepath.Join(dir, name)))
			}
			if got := StoreOf(dir); got != store {
				t.Errorf("without %v the store is %q", lost, got)
			}
		}
	})
}

// The embedded entry has an index that could follow, so only its position shows that it is a client's value.
func TestTornValueWithTheNextEntryIsNoDamage(t *testing.T) {
	dir := t.TempDir()
	l := open(t, Options{Dir: dir}, 0)
	fill(t, l, 1, 2)
	must(t, l.Close())
	l = open(t, Options{Dir: dir, Faults: &dying{share: 0.9}}, 0)
	if l.StoreLog(&raft.Log{Index: 3, Term: 1, Data: append(framesOf(4), bytes.Repeat([]byte("v"), 4096)...)}) == nil {
		t.Fatal("a torn append is confirmed")
	}
	l.Close()
	expect(t, open(t, Options{Dir: dir}, 0), 1, 2)
}

func TestReadErrorIsNotTheEndOfASegment(t *testing.T) {
	var segment writeVector
	segment.fileHeader(types.SegmentInfo{})
	segment.entry(entry(1, 1), 1)
	for at := range segment.size {
		file := io.MultiReader(bytes.NewReader(segment.small[:at]), iotest.ErrReader(syscall.EIO))
		if err := eachSegmentEntry(file, func(*raft.Log) error { return nil }); !errors.Is(err, syscall.EIO) {
			t.Fatalf("a read fails at byte %d: %v", at, err)
		}
	}
}
