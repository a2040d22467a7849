package snapshot

import (
	"errors"
	"fmt"
	"math"
)

// minFreeBytes is the disk space that a snapshot must leave free, because a failed write to the log on the same disk
// stops the replica. If less than twice that is free at the start, half of the free space is left instead: a small
// snapshot must still succeed, so that the log can be compacted.
const minFreeBytes = 32 << 20

// diskFree returns the available bytes, or the maximum if they are unknown.
func diskFree(dir string) uint64 {
	free, _, err := DiskSpace(dir)
	if err != nil {
		return math.MaxUint64 // let the write find out
	}
	return free
}

// ensureSpace fails if the snapshot would use the reserved space. It first deletes all older snapshots except the
// newest: a restart does not need them, and on a disk too small for three, the log could never be compacted again.
func (k *sink) ensureSpace() error {
	s := k.store
	if s.opts.free(s.dir) >= k.leave {
		return nil
	}
	s.mu.Lock()
	gone, err := s.reap(1, func(string) bool { return false })
	s.mu.Unlock()
	err = s.removeAll(gone, err)
	if free := s.opts.free(s.dir); free < k.leave {
		return errors.Join(fmt.Errorf("the snapshot does not fit on the disk: %d MiB are free, and the log needs some", free>>20), err)
	}
	return nil
}
