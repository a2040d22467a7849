package scan

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"slices"

	"raftkv/kv/logs/format"
	"raftkv/kv/logs/source"
)

// open opens the next older file, or that which is written to.
func (t *tail) open() bool {
	if len(t.chain) > 0 {
		t.begin(t.chain[0], 0)
		t.chain = t.chain[1:]
		return true
	}
	if len(t.older) > 0 {
		path := t.older[0]
		t.older = t.older[1:]
		current, err := os.Stat(t.stream.Path)
		if err != nil && len(t.older) == 0 && t.grows(path) {
			return true
		}
		if info, olderErr := os.Stat(path); err == nil && olderErr == nil && os.SameFile(info, current) {
			return t.open() // a link without a date leads to it: it is read by that name
		}
		f, err := source.Open(path, nil)
		if err != nil {
			if !errors.Is(err, fs.ErrNotExist) {
				t.err = errors.Join(t.err, err)
			}
			return t.open()
		}
		t.packed = f
		return true
	}
	f, err := os.Open(t.stream.Path)
	if err != nil { // between two files, or not made yet
		return false
	}
	t.begin(f, t.skip(f.Name()))
	return true
}

// grows begins with a file that may be written to, though its name has a date or a number. It reports
// false for one that is packed.
func (t *tail) grows(path string) bool {
	f, err := source.Open(path, nil)
	if err != nil {
		return false
	}
	defer f.Close()
	if !f.Seekable() {
		return false
	}
	now, err := os.Open(path)
	if err != nil {
		return false
	}
	t.begin(now, t.skip(path))
	return true
}

// begin reads a file to which more may be written.
func (t *tail) begin(f *os.File, offset int64) { t.now, t.growing = f, source.NewGrowing(f, offset) }

// skip returns the offset before which the lines of a file are too early to matter.
func (t *tail) skip(path string) int64 {
	since, _ := t.searcher.bounds()
	if since == math.MinInt64 {
		return 0
	}
	f, err := source.Open(path, nil)
	if err != nil {
		return 0
	}
	defer f.Close()
	if f.Size() < seekFrom {
		return 0
	}
	sample, err := f.Sample()
	if err != nil || len(sample) == 0 {
		return 0
	}
	parser := format.Detect(sample, t.searcher.Format)
	from, _, err := f.Span(since, math.MaxInt64, parser.Time)
	if err != nil {
		return 0
	}
	t.detector.sample = sample
	return from
}

// dated takes files that have come since, of a program that writes into one of each day: there is none
// with the name that all have in common.
func (t *tail) dated(files []string) {
	if _, err := os.Stat(t.stream.Path); err == nil {
		return // a file with a date has another name since it was read
	}
	var mine os.FileInfo
	if t.now != nil {
		mine, _ = t.now.Stat() // nil is the same as none
	}
	for _, path := range files {
		name, ok := source.Dated(path)
		if !ok || slices.Contains(t.days, name) {
			continue
		}
		if info, err := os.Stat(path); err == nil {
			t.days = append(t.days, name)
			if mine == nil || !os.SameFile(info, mine) {
				t.older = append(t.older, path)
			}
		}
	}
}
