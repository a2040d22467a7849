//go:build !wasm

package raftlog

import (
	"errors"
	"fmt"
)

// keyNewestFile is missing in folders of earlier releases. They ignore it, so it is stale after a downgrade.
var keyNewestFile = []byte("raftkv:NewestFile")

// newestFile records in raft.db the name of the file that takes appends: after that file is durable, and before its first
// entry. Both stores silently create a missing file, and the replica would then vote without entries that it has
// acknowledged. The record tells a lost file from one that a crash kept from being created.
//
// The zero value records nothing.
type newestFile struct{ stable StableStore }

// get returns the recorded name, or "".
func (n newestFile) get() (string, error) {
	if n.stable == nil {
		return "", nil
	}
	name, err := n.stable.Get(keyNewestFile)
	if errors.Is(err, errKeyNotFound) {
		return "", nil
	}
	return string(name), err
}

// set records a name durably.
func (n newestFile) set(name string) error {
	if recorded, err := n.get(); n.stable == nil || err != nil || recorded == name {
		return err
	}
	return n.stable.Set(keyNewestFile, []byte(name))
}

// errMissing is the error for a file that raft.db has recorded.
func errMissing(path string) error {
	return fmt.Errorf("%s is missing, so the Raft log is %w: acknowledged log entries may be lost", path, ErrEndLost)
}
