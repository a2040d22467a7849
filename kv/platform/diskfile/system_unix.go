//go:build unix

package diskfile

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// TryLock takes an exclusive lock on a file until it is closed. It fails with EAGAIN if another process has the lock.
func TryLock(f *os.File) error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) }

// Stat describes the file at path.
func Stat(path string) (Inode, error) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return Inode{}, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return Inode{Number: st.Ino, Changed: st.Ctim.Nano(), Allocated: st.Blocks * 512}, nil
}
