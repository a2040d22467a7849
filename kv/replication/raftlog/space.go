package raftlog

import (
	"fmt"
	"math"
	"sync"
	"time"

	"raftkv/snapshot"
)

// All marks of free disk space, for the default MinFree (--min-free) of 128 MiB:
//
//	below    mark         what happens                                      which protects
//	512 MiB  4 x MinFree  The disk is short: the history is given up, and   clients' writes
//	                      new segments are sparse (allocatesSegments).
//	160 MiB  5/4 MinFree  The disk is nearly full: idle replicas take       the same, once they have
//	                      snapshots to free even a little space.            resumed
//	128 MiB  MinFree      The disk is full: class Write is refused, and     deletes, and the snapshot
//	                      snapshots are taken only to free space.           that frees their space
//	 64 MiB  MinFree / 2  The disk is critical: the older snapshot goes.    the same
//	 32 MiB  MinFree / 4  No group is founded. A snapshot stops here, or    the existing logs
//	                      at half of the space that it found if less.
//	  4 MiB  4 floors     Delete and CatchUp are refused. Any snapshot      a flush
//	                      above snapshot.UncheckedBytes stops.
//	  2 MiB  2 floors     Release is refused.                               ends of transactions
//	  1 MiB  floor        Commit is refused, unless the log has allocated   elections, and the ticks
//	                      its space and tickBytes more.                     that reads need
//
// A floor is floorBytes, or MinFree / 16 if that is less; a snapshot stops at 4 MiB with any MinFree. Bytes of a class must leave its
// mark, and a margin for the other logs on the disk (needed). So one MiB of class Delete needs 14 MiB, as do the start of a snapshot
// and the full reserve for ticks.
//
// Invariants:
//
//   - An entry leaves enough space for those of the later classes. That holds only because the log takes no large steps on a short
//     disk: a sparse segment takes space as it is written, and tickReserve ahead of that (tail.go).
//   - A preallocated segment is a larger reserve for ticks, which only deleted data, or the end of a full disk, may cost (Preallocated).
//
// A follower cannot know whether the quorum needs it. So it catches up below MinFree too, and may use the space of a snapshot.

// Class ranks entries by the free space that they need, from most to least.
type Class int

// The classes of entries with data. Entries without data are never refused.
const (
	Write   Class = iota // may add data
	Delete               // adds no data, but clients can send any number of them
	CatchUp              // on a follower: a backlog of committed entries
	Release              // a flush
	Commit               // others wait for it: the end of a transaction, or on a follower any admitted entry
)

// ShortFactor times MinFree is the mark of a short disk.
const ShortFactor = 4

const (
	// floorBytes is the space that no entry with data may use. It is for ticks, votes, framing, and the snapshot of an empty state.
	floorBytes = 1 << 20
	// tickBytes of a log's allocated space are kept for entries without data.
	tickBytes = 16 << 10
	// sharers is how many other logs may append as much at the same moment. A local cluster has nine on one disk.
	sharers = 9
	// A sparse segment keeps tickReserve allocated after its entries, and allocates in steps of leastAhead.
	tickReserve = 1 << 20
	leastAhead  = 64 << 10
	// spaceInterval is how old the known amount of free disk may be.
	spaceInterval = 100 * time.Millisecond
)

// Sizes of raft-wal's files, in bytes. Each is preallocated unless the disk is short, so they must suit a laptop. A log begins
// with a small one: many groups are hardly written to.
const (
	segmentSize      = 16 << 20
	firstSegmentSize = 1 << 20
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

func (s Space) level() snapshot.Disk {
	switch {
	case s.Free < s.MinFree/2:
		return snapshot.DiskCritical
	case s.Free < s.MinFree:
		return snapshot.DiskFull
	case s.Free/ShortFactor < s.MinFree:
		return snapshot.DiskShort
	}
	return snapshot.DiskAmple
}

// allocatesSegments reports whether new segments are preallocated. With a small MinFree, those of a few logs could fill even a
// disk that is not short.
func (s Space) allocatesSegments() bool {
	return s.level() == snapshot.DiskAmple && s.Fits(Write, sharers*segmentSize)
}

// sparseAhead returns how much a sparse segment keeps allocated: tickReserve, or the part of it that leaves the space for deletes.
func (s Space) sparseAhead() int64 {
	halvings := 0
	for tickReserve>>halvings > leastAhead && !s.Fits(Delete, tickReserve>>halvings) {
		halvings++
	}
	return tickReserve >> halvings
}

// Space measures the disk. While there is room to preallocate segments, the result may be spaceInterval old.
func (l *Log) Space() Space {
	s := l.space.cached()
	if s.allocatesSegments() {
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

// FullError is the ErrFull of Writable, with the amounts that a user must free.
type FullError struct {
	MissingMiB           uint64 // before writes resume
	MissingForDeletesMiB uint64 // before keys can be deleted; 0: they can
	cause                error
}

func (e *FullError) Unwrap() error { return e.cause }

func (e *FullError) Error() string {
	if e.MissingForDeletesMiB == 0 {
		return fmt.Sprintf("%v; free %d MiB, or delete keys", e.cause, e.MissingMiB)
	}
	return fmt.Sprintf("%v; free %d MiB, or free %d MiB and then delete keys", e.cause, e.MissingMiB, e.MissingForDeletesMiB)
}

// Writable returns nil, or why clients' writes should be refused now: a failure of the store, or a *FullError. It is cheap.
func (l *Log) Writable() error {
	if err := l.guard.failure(); err != nil {
		return err
	}
	s := l.space.cached()
	err := s.Check(Write, 0)
	if err == nil {
		return nil
	}
	full := &FullError{MissingMiB: s.missingMiB(Write, 0), cause: err}
	if !s.Fits(Delete, 0) {
		full.MissingForDeletesMiB = s.missingMiB(Delete, 0)
	}
	return full
}

// Deletable reports whether there is room for deletes. It is cheap.
func (l *Log) Deletable() bool { return l.guard.failure() == nil && l.space.cached().Fits(Delete, 0) }

// Storable returns nil, or why a leader should not even admit a flush that needs this log. It is cheap.
func (l *Log) Storable() error { return l.space.cached().Check(Release, 0) }

// Level classifies the free space. It is cheap.
func (l *Log) Level() snapshot.Disk { return l.space.cached().level() }

// NearlyFull reports whether the disk is full, or a few writes would make it so. It is cheap.
func (l *Log) NearlyFull() bool {
	s := l.space.cached()
	return s.Free < s.MinFree+s.MinFree/4
}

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
