//go:build unix

package listener

import "golang.org/x/sys/unix"

// OpenLimit returns how many files the process may have open.
func OpenLimit() int {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil || limit.Cur > 1<<30 {
		return 1 << 30
	}
	return int(limit.Cur)
}
