package raftlog

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"raftkv/kv/platform/timing"
	"raftkv/snapshot"
)

func largeEntry(index uint64, bytes int) *raft.Log {
	e := entry(index, 1)
	e.Data = append(e.Data, make([]byte, bytes)...)
	return e
}

func TestAdmittedEntriesLeaveRoomForAFlush(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		bytes := rapid.Uint64Range(0, 12<<20).Draw(t, "bytes")
		class := rapid.SampledFrom([]Class{Write, Delete}).Draw(t, "class")
		s := Space{Free: rapid.Uint64Range(0, 200<<20).Draw(t, "free"), MinFree: 128 << 20}
		if !s.Fits(class, bytes) {
			s.Free += (s.missingMiB(class, bytes) - 1) << 20
		}
		if !s.Fits(class, bytes) {
			t.Fatal("the missing amount is too small")
		}
		s.Free -= 8 * bytes // the other logs of a local cluster
		if !s.Fits(Commit, bytes) {
			t.Fatal("the last follower refuses the entry")
		}
		s.Free -= bytes
		if !s.Fits(Release, 1<<10) {
			t.Fatal("a flush is refused")
		}
	})
}

// However little is free, the reserves of all logs leave the space for deletes, unless they are minimal.
func TestReserveForTicksLeavesRoomForDeletes(t *testing.T) {
	for free, want := range map[uint64]uint64{14 << 20: 1 << 20, 13 << 20: 512 << 10, 5 << 20: 64 << 10, 1: 64 << 10} {
		l := open(t, Options{Dir: t.TempDir(), Faults: &faults{free: free}, MinFree: 128 << 20}, 0)
		must(t, l.StoreLog(largeEntry(1, firstSegmentSize)), l.StoreLog(largeEntry(2, 1<<20)))
		if ahead := l.entries.(*walStore).allocatedBytes(); ahead < want || ahead > want+leastAhead || l.Preallocated() {
			t.Errorf("with %d MiB free, %d KiB are allocated ahead, want %d", free>>20, ahead>>10, want>>10)
		}
	}
}

func TestShortDiskHasSparseSegments(t *testing.T) {
	for _, c := range []struct {
		freeMiB, minFreeMiB uint64
		level               snapshot.Disk
		preallocated        bool
	}{
		{512, 128, snapshot.DiskAmple, true},
		{511, 128, snapshot.DiskShort, false},
		{4000, 1024, snapshot.DiskShort, false},
		{127, 128, snapshot.DiskFull, false},
		{100, 1, snapshot.DiskAmple, false}, // nine segments would not fit
		{200, 1, snapshot.DiskAmple, true},
	} {
		l := open(t, Options{Dir: t.TempDir(), Faults: &faults{free: c.freeMiB << 20}, MinFree: c.minFreeMiB << 20}, 0)
		must(t, l.StoreLog(largeEntry(1, firstSegmentSize)), l.StoreLog(entry(2, 1)))
		if l.Level() != c.level || l.Preallocated() != c.preallocated {
			t.Errorf("%+v: the level is %v, preallocated: %v", c, l.Level(), l.Preallocated())
		}
	}
}

// Ticks need space ahead of the entries, also after a large append. The file's real blocks depend on the file system: APFS is reported
// to keep no hole of this size.
func TestSegmentsOfAShortDiskTakeSpaceInSmallSteps(t *testing.T) {
	checkSpaceAhead(t, func(store *walStore, _ os.FileInfo) int64 { return int64(store.allocatedBytes()) })
}

func checkSpaceAhead(t *testing.T, spaceAhead func(*walStore, os.FileInfo) int64) {
	opts := Options{Dir: t.TempDir(), Faults: &faults{free: 200 << 20}, MinFree: 128 << 20}
	l := open(t, opts, 0)
	must(t, l.StoreLog(largeEntry(1, firstSegmentSize)), l.StoreLog(largeEntry(2, 1<<20)))
	for index := uint64(3); index < 40; index++ {
		must(t, l.StoreLog(largeEntry(index, 20<<10)))
	}
	must(t, l.StoreLog(largeEntry(40, 1<<20)))
	store := l.entries.(*walStore)
	info, err := os.Stat(filepath.Join(store.dir, store.tailName()))
	must(t, err)
	if ahead := spaceAhead(store, info); info.Size() != segmentSize || ahead < 1<<20 || ahead > 1100<<10 {
		t.Errorf("the segment has %d bytes, and %d are allocated after its entries", info.Size(), ahead)
	}
	must(t, l.Close())
	expect(t, open(t, opts, 0), 1, 40)
}

// A copy of the folder stands for a crash.
func TestSealEarlyFreesTheNewestSegment(t *testing.T) {
	dir, last := t.TempDir(), uint64(1)
	l := open(t, Options{Dir: dir, Faults: &faults{free: 100 << 20}}, 0)
	must(t, l.StoreLog(largeEntry(1, 300<<10)))
	var crashes []string
	appendEntry := func(l *Log) func() error {
		return func() error {
			_, last = l.Bounds()
			last++
			return l.StoreLog(entry(last, 1))
		}
	}
	crash := func() {
		l.entries.(*walStore).settle()
		crashes = append(crashes, t.TempDir())
		must(t, os.CopyFS(crashes[len(crashes)-1], os.DirFS(dir)))
	}
	must(t, l.SealEarly(func() error {
		crash()
		return appendEntry(l)()
	}))
	crash()
	for step, dir := range crashes {
		l := open(t, Options{Dir: dir, Faults: &faults{free: 100 << 20}}, 0)
		expect(t, l, 1, uint64(step+1))
		if got := l.Freeable(uint64(step+1), true); got < 300<<10 {
			t.Errorf("step %d: %d bytes are freeable", step, got)
		}
		must(t, l.SealEarly(appendEntry(l)))
		must(t, l.DeleteRange(1, last-1))
		expect(t, l, last, last)
		if segments := l.entries.(*walStore).meta.segments(); len(segments) != 1 || segments[0].BaseIndex != last || l.Freeable(last, true) != 0 {
			t.Errorf("step %d: the segments are %+v", step, segments)
		}
	}
}

// A full disk fails the start, which tells the user more than a wait. A running log must outlast it.
// It runs in real time: raft-wal holds a mutex during the wait, and an append that blocks on a mutex stops virtual time.
func TestOnlyAStartedLogWaitsForSpace(t *testing.T) {
	for name, started := range map[string]bool{"opening": false, "started": true} {
		t.Run(name, func(t *testing.T) {
			l := open(t, Options{Dir: t.TempDir()}, 0)
			segments := l.entries.(*walStore).segments
			disk := &crowded{SegmentFiler: segments.SegmentFiler}
			disk.refuse.Store(20)
			segments.SegmentFiler = disk
			if started {
				l.Started()
			}
			must(t, l.StoreLog(largeEntry(1, firstSegmentSize)))
			if err := l.StoreLog(entry(2, 1)); (err == nil) != started {
				t.Errorf("started: %v; the append to the next segment returns %v", started, err)
			}
		})
	}
}

func TestOnlyARefusedWriteWaitsForSpace(t *testing.T) {
	const hangTimeout = 10 * time.Second
	for name, c := range map[string]struct {
		err   error
		stop  bool
		waits bool
	}{
		"a write":         {&os.PathError{Op: "write", Err: syscall.ENOSPC}, false, true},
		"a flush":         {&os.PathError{Op: "flush", Err: syscall.ENOSPC}, false, false},
		"a broken disk":   {&os.PathError{Op: "write", Err: syscall.EIO}, false, false},
		"the log's close": {&os.PathError{Op: "write", Err: syscall.ENOSPC}, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRetrier(hclog.NewNullLogger())
			r.begin()
			if c.stop {
				time.AfterFunc(time.Second, r.stop)
			}
			hung := func(string, time.Duration) { t.Errorf("%s counts as a hung disk", name) }
			g := newGuard(Options{Pulse: timing.Portable(), HangTimeout: hangTimeout, OnHang: hung}, r)
			defer g.close()
			freed := time.Now().Add(3 * hangTimeout)
			err := g.write("append", func() error {
				return r.write(func() error {
					if time.Now().Before(freed) {
						return c.err
					}
					return nil
				})
			})
			if (err == nil) != c.waits {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}
