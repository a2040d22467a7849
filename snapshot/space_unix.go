//go:build unix

package snapshot

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// DiskSpace returns the available and the total bytes of the disk that holds dir.
func DiskSpace(dir string) (free, size uint64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, 0, fmt.Errorf("cannot read the free disk space of %s: %w", dir, err)
	}
	block := blockSize(&st)
	return st.Bavail * block, st.Blocks * block, nil
}
