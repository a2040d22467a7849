package datadir

import (
	"errors"
	"fmt"
	"io"
	"math"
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

// LockCheck finds out whether a folder is still the one that this process has locked.
//
// Each check writes a new stamp into the lock file, so the file differs from every earlier copy of it. A tool that restores a saved
// folder therefore replaces the file, as rsync does, or changes its content, as cp does. File times do not matter.
type LockCheck struct {
	lock    *os.File
	content string // "": unknown
}

// NewLockCheck returns the check for a file from Lock.
func NewLockCheck(lock *os.File) *LockCheck {
	c := &LockCheck{lock: lock}
	c.renew()
	return c
}

// Run fails if the folder was deleted or moved, a copy has taken its place, or a copy was written over its files.
func (c *LockCheck) Run() error {
	if info, err := c.lock.Stat(); err == nil && diskfile.Displaced(c.lock.Name(), info) {
		return fmt.Errorf("%s is not the file that this process has locked", c.lock.Name())
	}
	content, err := c.read()
	if err == nil && !strings.HasPrefix(content, c.content) { // if Lock could not truncate the file, the end of an older stamp follows
		return fmt.Errorf("another program has changed %s", c.lock.Name())
	}
	c.renew()
	return nil
}

// renew writes the pid and a stamp of constant length. The stamp is the time in binary, with spaces and tabs as digits: scripts and
// earlier releases read the file as a pid.
func (c *LockCheck) renew() {
	bits := fmt.Sprintf("%032b", time.Now().UnixMilli()&math.MaxUint32)
	c.content = fmt.Sprintf("%d%s\n", os.Getpid(), strings.NewReplacer("0", " ", "1", "\t").Replace(bits))
	if _, err := c.lock.WriteAt([]byte(c.content), 0); err != nil { // the disk may be full
		c.content, _ = c.read()
	}
}

func (c *LockCheck) read() (string, error) {
	const longest = 64
	content, err := io.ReadAll(io.NewSectionReader(c.lock, 0, longest))
	return string(content), err
}
