//go:build unix

package localcluster

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// isLocked reports whether a file is locked exclusively. The test takes a shared lock, so that tests do not see each other.
func isLocked(f *os.File) bool {
	return errors.Is(unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB), unix.EAGAIN)
}

func sessionOf(pid int) int {
	session, err := unix.Getsid(pid)
	if err != nil {
		return noProcess
	}
	return session
}
