package raftlog

import (
	"errors"
	"os"

	"github.com/hashicorp/raft"
)

// StableStore holds term, vote and other small values durably: a write is on disk
// when it returns. A key that is missing is raft-boltdb's ErrKeyNotFound.
type StableStore interface {
	raft.StableStore
	Close() error
}

// EntryStore holds log entries durably. StoreLogs and DeleteRange return when
// what they did is on disk. Entries belong to the caller and do not change.
type EntryStore interface {
	raft.LogStore
	// Path names the store in errors.
	Path() string
	Close() error
}

// fileStore is an EntryStore whose files can be broken on purpose.
type fileStore interface {
	EntryStore
	// files lists where entries may lie.
	files() ([]string, error)
	// tear appends entries as a machine does that loses power meanwhile: that share
	// of what was written is there afterwards. The store cannot be used any more.
	tear(logs []*raft.Log, share float64) error
}

// errNoFiles is the error of breaking the files of a log that has none.
var errNoFiles = errors.New("the log does not lie in files")

// flushPath flushes a file or a folder.
func flushPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
