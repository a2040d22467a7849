package raftlog

import (
	"fmt"
	"math"
	"sync"
	"time"

	"raftkv/snapshot"
)

// One rule decides whether an entry may be appended, for all stores and file systems: it must leave the free space of its Class.
//
// Invariant: an entry leaves enough space for those of the later classes. That holds only because the log takes no large steps on a
// short disk: its new segments are sparse then (tail.go).

// Class ranks entries by the free space that they need, from most to least.
type Class int

// The classes of entries with data. Entries without data are never refused.
const (
	Write   Class = iota // may add data
	Delete               // adds no data, but clients can send any number of them
	CatchUp              // on a follower: a backlog of committed entries, so the group can do without this copy
	Release              // a flush
	Commit               // others wait for it: the end of a transaction, or on a follower any admitted entry
)

const (
	// floorBytes is the space that no entry with data may use. It is for ticks, votes, framing, and the snapshot of an empty state.
	floorBytes = 1 << 20
	// tickBytes of a log's allocated space are kept for entries without data.
	tickBytes = 16 << 10
	// sharers is how many other logs may append as much at the same moment. A local cluster has nine on one disk.
	sharers = 9
	// shortBytes above MinFree, the disk counts as short: the segments of a few logs could take the rest.
	shortBytes = 256 << 20
	// spaceInterval is how old the known amount of free disk may be.
	spaceInterval = 100 * time.Millisecond
)

// Space is a measurement of a log's disk, in bytes.
type Space struct {
	Free, MinFree uint64
	// Allocated is the unused space that the log holds already. Only class Commit counts on it: a copy-on-write file system
	// guarantees nothing, so the append may have to wait, and a refusal would block the group just as well.
	Allocated uint64
}

// needed returns the free space that so many bytes of entries need.
func (s Space) needed(c Class, bytes uint64) uint64 {
	floor := min(floorBytes, s.MinFree/16)
	switch c {
	case Write:
		return max(s.MinFree, s.needed(Delete, bytes))
	case Delete:
		return 4*floor + bytes + min(sharers*bytes, s.MinFree)
	case CatchUp: // a follower cannot ask for less, so a larger margin could keep it behind for ever
		return 4*floor + bytes + min(sharers*bytes, s.MinFree/4)
	case Release:
		return 2*floor + bytes + min(sharers*bytes, s.MinFree)
	default:
		return floor + bytes
	}
}

// Fits reports whether so many bytes of entries may be appended.
func (s Space) Fits(c Class, bytes uint64) bool {
	return s.Free >= s.needed(c, bytes) || c == Commit && s.Allocated >= bytes+tickBytes
}

// missingMiB returns how much a user must free for entries that do not fit. It has one MiB to spare for the nodes' log files.
func (s Space) missingMiB(c Class, bytes uint64) uint64 {
	return (s.needed(c, bytes)-s.Free+mebibyte-1)/mebibyte + 1
}

// Check returns nil if Fits, and otherwise an ErrFull.
func (s Space) Check(c Class, bytes uint64) error {
	if s.Fits(c, bytes) {
		return nil
	}
	return fmt.Errorf("%w: %d MiB are free, the mark is %d MiB", ErrFull, s.Free>>20, s.needed(c, bytes)>>20)
}

func (s Space) short() bool { return s.Free < s.MinFree+shortBytes }

// Space measures the disk. Unless the disk is short, the result may be spaceInterval old.
func (l *Log) Space() Space {
	s := l.space.cached()
	if !s.short() {
		return s
	}
	s = l.space.fresh()
	if _, injected := l.space.injected(); !injected {
		if store, ok := l.entries.(sealable); ok {
			s.Allocated = store.allocatedBytes()
		}
	}
	return s
}

// Writable returns nil, or why clients' writes should be refused now, and for a full disk the remedy after a semicolon. It is cheap.
func (l *Log) Writable() error {
	if err := l.guard.failure(); err != nil {
		return err
	}
	s := l.space.cached()
	switch err := s.Check(Write, 0); {
	case err == nil:
		return nil
	case s.Fits(Delete, 0):
		return fmt.Errorf("%w; free %d MiB, or delete keys", err, s.missingMiB(Write, 0))
	default:
		return fmt.Errorf("%w; free %d MiB, or free %d MiB and then delete keys", err, s.missingMiB(Write, 0), s.missingMiB(Delete, 0))
	}
}

// Deletable reports whether there is room for deletes. It is cheap.
func (l *Log) Deletable() bool { return l.guard.failure() == nil && l.space.cached().Fits(Delete, 0) }

// Storable returns nil, or why a leader should not even admit a flush that needs this log. It is cheap.
func (l *Log) Storable() error { return l.space.cached().Check(Release, 0) }

// Free returns the free bytes of the log's file system.
func (l *Log) Free() int64 { return int64(l.space.cached().Free) } //nolint:gosec // see spaceMeter.read

// spaceMeter measures the free space of a folder's disk. It is safe for concurrent use.
type spaceMeter struct {
	dir     string
	minFree uint64
	faults  Faults

	mu   sync.Mutex
	at   time.Time
	last uint64
}

func (m *spaceMeter) cached() Space { return m.read(false) }

func (m *spaceMeter) fresh() Space { return m.read(true) }

// injected returns the free bytes that a fault states.
func (m *spaceMeter) injected() (free uint64, ok bool) {
	if m.faults == nil {
		return 0, false
	}
	return m.faults.Free()
}

func (m *spaceMeter) read(fresh bool) Space {
	if free, ok := m.injected(); ok {
		return Space{Free: free, MinFree: m.minFree}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if now := time.Now(); fresh || now.Sub(m.at) > spaceInterval {
		free, _, err := snapshot.DiskSpace(m.dir)
		if err != nil {
			free = math.MaxInt64 // unknown: let the write find out
		}
		m.at, m.last = now, free
	}
	return Space{Free: m.last, MinFree: m.minFree}
}
