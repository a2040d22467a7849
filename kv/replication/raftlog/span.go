package raftlog

import (
	"math"
	"slices"

	"github.com/hashicorp/raft"
)

const mebibyte = 1 << 20

// sizeMarks has the index of each entry that completes another MiB of the log, once for each MiB. It gives the size of a
// range of entries without reading them. It is not safe for concurrent use.
type sizeMarks struct {
	indexes []uint64
	rest    int // bytes after the last mark
}

func (m *sizeMarks) add(log *raft.Log) {
	for m.rest += encodedSize(log); m.rest >= mebibyte; m.rest -= mebibyte {
		m.indexes = append(m.indexes, log.Index)
	}
}

// trim drops the marks outside first..last.
func (m *sizeMarks) trim(first, last uint64) {
	m.indexes = slices.DeleteFunc(m.indexes, func(index uint64) bool { return index < first || index > last })
}

// Span returns the last index of a range that follows the entry after, and has at most so many entries and about so many
// MiB. The range has at least one entry of any size, and may reach beyond the log. The no-op that begins a term does not
// count. Span reads no file.
func (l *Log) Span(after, entries uint64, mebibytes int) uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	end := after + entries
	for _, t := range l.terms.from(after + 1) {
		if t.From > end {
			break
		}
		end++
	}
	if next, _ := slices.BinarySearch(l.marks.indexes, after+1); next+mebibytes < len(l.marks.indexes) {
		end = min(end, l.marks.indexes[next+mebibytes])
	}
	return end
}

// BytesAfter returns the size of the entries after an index, with an error below one MiB. It reads no file.
func (l *Log) BytesAfter(index uint64) int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	next, _ := slices.BinarySearch(l.marks.indexes, index+1)
	return int64(len(l.marks.indexes)-next) * mebibyte
}

// NewestEntries returns how many entries at the end of the log have about so many MiB, and at least one. If the whole log
// is smaller, it returns the maximum.
func (l *Log) NewestEntries(mebibytes int) uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	mark := len(l.marks.indexes) - 1 - mebibytes
	if mark < 0 {
		return math.MaxUint64
	}
	return max(l.last-l.marks.indexes[mark], 1)
}
