package poison

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
)

// FileName is the Tracker's file in a group's folder. It holds six numbers of 8 bytes, little endian:
//
//	0   the format, 1
//	8   the first and the last index of the entries being applied; 0, 0 between entries
//	24  the same for the entries in which earlier starts died: the suspects
//	40  how many starts died in them
//
// The file is advisory. A missing or unknown one means that no start has died.
const FileName = "applying"

const (
	format   = 1
	fileSize = 48

	offsetCurrent = 8
	offsetSuspect = 24
	offsetDeaths  = 40
)

// reportAfter is how many starts must die in one entry until it is reported. A single kill -9 or
// power cut can hit any entry.
const reportAfter = 2

// span is a range of log indexes, both included. The zero value is empty.
type span struct{ from, to uint64 }

func (s span) overlaps(t span) bool { return s.from <= t.to && t.from <= s.to }

// Tracker records which entries a starting replica is applying, so that the next start knows
// where this one died.
//
// The record lies in a shared mapping of a file: it costs no system call, and the kernel keeps it
// however the process ends. It covers only the entries that were in the log at the start. A poison
// entry is among them from the first restart on, so normal operation touches no file.
//
// Calls must not overlap. A nil Tracker does nothing.
type Tracker struct {
	file    *os.File
	mapped  []byte // nil when tracking has ended
	last    uint64 // of the log at the start
	current span
	suspect span
	deaths  uint64
}

// Track starts tracking in a group's folder. The entries first..last are yet to be applied.
func Track(dir string, first, last uint64) (*Tracker, error) {
	path := filepath.Join(dir, FileName)
	if first > last {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		return nil, nil
	}
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	t := &Tracker{file: file, last: last}
	old := make([]byte, fileSize)
	if _, err := file.ReadAt(old, 0); err == nil && binary.LittleEndian.Uint64(old) == format {
		t.count(old, span{first, last})
	}
	var record []byte
	for _, n := range []uint64{format, 0, 0, t.suspect.from, t.suspect.to, t.deaths} {
		record = binary.LittleEndian.AppendUint64(record, n)
	}
	if _, err = file.WriteAt(record, 0); err == nil {
		t.mapped, err = mapShared(file, fileSize)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return t, nil
}

// count takes over the record of the previous start, and adds its death.
func (t *Tracker) count(record []byte, unapplied span) {
	at := func(offset int) uint64 { return binary.LittleEndian.Uint64(record[offset:]) }
	if s := (span{at(offsetSuspect), at(offsetSuspect + 8)}); s.overlaps(unapplied) {
		t.suspect, t.deaths = s, at(offsetDeaths)
	}
	switch died := (span{at(offsetCurrent), at(offsetCurrent + 8)}); {
	case !died.overlaps(unapplied):
	case died.overlaps(t.suspect):
		t.suspect, t.deaths = died, t.deaths+1
	case t.deaths < reportAfter: // else it was killed on its way to a known poison entry
		t.suspect, t.deaths = died, 1
	}
}

// Poison returns the entry in which starts keep dying, and how many did; 0, 0 if there is none.
func (t *Tracker) Poison() (index uint64, deaths int) {
	if t == nil || t.deaths < reportAfter || t.suspect.from != t.suspect.to {
		return 0, 0
	}
	return t.suspect.from, int(t.deaths) //nolint:gosec // only shown
}

// Suspects reports whether an earlier start died in the entry at index, or in a batch with it. Such
// entries must be applied one at a time, to find out which of them it was.
func (t *Tracker) Suspects(index uint64) bool {
	return t != nil && t.suspect.overlaps(span{index, index})
}

// Begin records that the entries from..to are being applied.
func (t *Tracker) Begin(from, to uint64) {
	if t == nil || t.mapped == nil {
		return
	}
	if t.current = (span{from, to}); from <= t.last {
		t.store(offsetCurrent, t.current)
	}
}

// End records that the process has survived the entries of Begin. It must not be deferred: a
// panic would call it.
func (t *Tracker) End() {
	if t == nil || t.mapped == nil {
		return
	}
	t.store(offsetCurrent, span{})
	if t.deaths > 0 && t.current.to >= t.suspect.to {
		t.suspect, t.deaths = span{}, 0
		t.store(offsetSuspect, span{})
		// Otherwise a power cut could bring the suspicion back. This happens only after a death.
		_ = errors.Join(syncMapping(t.mapped), t.file.Sync())
	}
	if t.current.to >= t.last {
		t.Close()
	}
}

func (t *Tracker) store(offset int, s span) {
	// A write to a mapping faults if the disk is full or fails. The replica goes on without the record.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { _ = recover() }()
	binary.LittleEndian.PutUint64(t.mapped[offset:], s.from)
	binary.LittleEndian.PutUint64(t.mapped[offset+8:], s.to)
}

// Close ends tracking. The file stays only if suspects are yet to be applied.
func (t *Tracker) Close() {
	if t == nil || t.mapped == nil {
		return
	}
	// Errors leave a file that says "between entries", which does no harm.
	_ = errors.Join(unmap(t.mapped), t.file.Close())
	if t.mapped = nil; t.deaths == 0 {
		_ = os.Remove(t.file.Name())
	}
}
