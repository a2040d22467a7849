package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// lockFile takes a lock that all test processes of this machine share, with the flags of flock(2). Closing the file releases it.
func lockFile(name string, how int) (*os.File, error) {
	path := filepath.Join(os.TempDir(), name)
	// Another user may own the file. It then cannot be opened for writing, and under fs.protected_regular not with O_CREAT either.
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDONLY, 0o644)
	if errors.Is(err, fs.ErrExist) {
		file, err = os.Open(path)
	}
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), how); err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}
