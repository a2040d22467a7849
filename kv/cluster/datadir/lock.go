package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"raftkv/kv/platform/diskfile"
)

// lockTimeout outlasts a process that only tests the lock.
const lockTimeout = 200 * time.Millisecond

// Lock takes an exclusive lock on the folder. The kernel releases it when the process ends, even by a crash.
func Lock(dir string) (*os.File, error) {
	path := filepath.Join(dir, "lock")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := diskfile.Lock(f, lockTimeout); err != nil {
		pid, _ := os.ReadFile(path)
		f.Close()
		if errors.Is(err, syscall.EAGAIN) {
			return nil, fmt.Errorf("the data folder %s is in use by another raftkv process (pid %s): each node needs its own folder",
				dir, strings.TrimSpace(string(pid)))
		}
		return nil, fmt.Errorf("cannot lock %s: %w", path, err)
	}
	if err := f.Truncate(0); err == nil {
		_, _ = fmt.Fprintf(f, "%d\n", os.Getpid()) // the disk may be full
	}
	return f, nil
}
