//go:build !wasm

package raftlog

import (
	"errors"
	"fmt"
	"path/filepath"
)

var (
	_ fileStore = (*walStore)(nil)
	_ fileStore = (*boltStore)(nil)
)

// files opens the stores in Options.Dir. Stable comes first.
type files struct {
	opts       Options
	remembered uint64 // the last entry when the log was closed, 0 if nobody knows
}

// Stable opens raft.db. It returns nil with an error, and not a nil store.
func (f *files) Stable() (StableStore, error) {
	s, err := openStable(filepath.Join(f.opts.Dir, "raft.db"))
	if err != nil {
		return nil, err
	}
	if f.remembered, err = rememberedEnd(s); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Entries opens the store that the options name.
func (f *files) Entries() (EntryStore, error) {
	var s EntryStore
	var err error
	unflushed := []string{"raft.db", "."}
	switch f.opts.Store {
	case WAL:
		s, err = openWAL(filepath.Join(f.opts.Dir, "wal"), segmentSize, f.remembered, f.opts.Flushed, f.opts.Keeper, f.opts.Logger)
		unflushed = append(unflushed, "wal") // tailWriter.recover flushes the last segment
	case BoltDB:
		s, err = openBolt(filepath.Join(f.opts.Dir, "log.db"), f.opts.Flushed)
		unflushed = append(unflushed, "log.db")
	default:
		err = fmt.Errorf("log store %q: there are %s and %s", f.opts.Store, WAL, BoltDB)
	}
	if err != nil {
		return nil, err
	}
	// Raft takes all that it finds for durable. That includes the files and folders that were
	// just made, and the last vote or append of a process that was killed before its flush.
	for _, name := range unflushed {
		if err := flushPath(filepath.Join(f.opts.Dir, name)); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	return s, nil
}
