package raftlog

import (
	"slices"

	"raftkv/snapshot"
)

// Compaction frees only whole segments, and the log always keeps its last entry. So the segment that takes appends is freed only if
// it is sealed early, and a further entry follows.

// sealable is an EntryStore whose newest segment can be sealed early.
type sealable interface {
	// sealedBytes returns the disk space of the segments which end before an index.
	sealedBytes(before uint64) int64
	// tailBytes returns the space that replacing the segment that takes appends would free, and allocatedBytes its unused space.
	tailBytes() int64
	allocatedBytes() uint64
	// sealNext sets whether the next append seals its segment.
	sealNext(on bool)
}

// Preallocated reports whether the newest segment has more unused space than a sparse one keeps, which SealEarly would give up.
func (l *Log) Preallocated() bool {
	store, ok := l.entries.(sealable)
	return ok && store.allocatedBytes() > tickReserve+leastAhead
}

// SealableBytes returns the space of the newest segment that SealEarly and a compaction would free.
func (l *Log) SealableBytes() uint64 {
	if store, ok := l.entries.(sealable); ok {
		return uint64(max(store.tailBytes(), 0))
	}
	return 0
}

// Freeable returns the bytes that a compaction frees if it keeps the entries from first on. sealEarly says that SealEarly precedes
// a compaction which keeps only the last entry.
func (l *Log) Freeable(first uint64, sealEarly bool) int64 {
	l.mu.RLock()
	last := l.last
	marks, _ := slices.BinarySearch(l.marks.indexes, first)
	l.mu.RUnlock()
	store, ok := l.entries.(sealable)
	switch {
	case !ok:
		return int64(marks) * mebibyte
	case first < last || !sealEarly:
		return store.sealedBytes(min(first, last))
	case store.tailBytes() < snapshot.FullGainBytes:
		return store.sealedBytes(last + 1)
	}
	return store.sealedBytes(last+1) + store.tailBytes()
}

// SealEarly moves the end of the log into a new segment, if that lets a compaction free space. appendEntry must have one entry
// appended to this log.
func (l *Log) SealEarly(appendEntry func() error) error {
	store, ok := l.entries.(sealable)
	if !ok {
		return nil
	}
	if store.tailBytes() >= snapshot.FullGainBytes {
		if err := l.Storable(); err != nil { // the new segment would have no room for ticks
			return err
		}
		store.sealNext(true)
		err := appendEntry()
		store.sealNext(false)
		if err != nil {
			return err
		}
		return appendEntry()
	}
	if _, last := l.Bounds(); last > 0 && store.tailBytes() == 0 { // a crash or an error has interrupted an earlier call
		return appendEntry()
	}
	return nil
}
