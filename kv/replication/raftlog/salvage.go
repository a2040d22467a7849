//go:build !wasm

package raftlog

import (
	"iter"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

// IntactEntries salvages a possibly damaged log: it yields the entries with valid checksums in order, and skips
// everything else. The log must not be open. An entry is valid until the next one is yielded.
func IntactEntries(dir string) iter.Seq[*raft.Log] {
	return func(yield func(*raft.Log) bool) {
		if file := filepath.Join(dir, "log.db"); exists(file) {
			intactInBolt(file, yield)
			return
		}
		// The metadata may be damaged, so go by the names of the files.
		files, _ := Segments(filepath.Join(dir, "wal")) // the pattern is valid
		for _, s := range Spans(files) {
			b, err := os.ReadFile(s.Path)
			if err == nil && !intactInSegment(b, s, yield) {
				return
			}
		}
	}
}

func intactInSegment(b []byte, s Span, yield func(*raft.Log) bool) bool {
	next := s.First
	for at := fileHeader; at < len(b); {
		size, index, _ := frameOf(b[at:])
		if size == 0 {
			at += frameHeader // frames of other kinds, damage, or space that was never used
			continue
		}
		var log raft.Log
		end := at + size
		if _, err := decodeFrame(b[at+frameHeader:end], &log); err == nil && index >= next && index <= s.Last {
			if next = index + 1; !yield(&log) {
				return false
			}
		}
		at = end
	}
	return true
}

func intactInBolt(path string, yield func(*raft.Log) bool) {
	options := boltOptions()
	options.ReadOnly = true
	var store *raftboltdb.BoltStore
	var first, last uint64
	err := withoutPanic(path, func() (err error) {
		if store, err = raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: options}); err != nil {
			return err
		}
		if first, err = store.FirstIndex(); err != nil {
			return err
		}
		last, err = store.LastIndex()
		return err
	})
	if store != nil {
		defer store.Close()
	}
	if err != nil || first == 0 {
		return
	}
	s := &boltStore{store: store}
	for index := first; index <= last; index++ {
		log := new(raft.Log)
		err := withoutPanic(path, func() error { return s.GetLog(index, log) })
		if err == nil && log.Index == index && !yield(log) {
			return
		}
	}
}
