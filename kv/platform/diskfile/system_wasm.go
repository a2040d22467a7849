package diskfile

import (
	"io/fs"
	"os"
	"syscall"
)

// TryLock succeeds: a simulated disk has one process at a time.
func TryLock(*os.File) error { return nil }

// Stat describes the file at path.
func Stat(path string) (Inode, error) {
	var st syscall.Stat_t
	if err := syscall.Stat(path, &st); err != nil {
		return Inode{}, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return Inode{Number: st.Ino, Changed: int64(st.Ctime), Allocated: int64(st.Size)}, nil
}
