package smalldisk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"raftkv/snapshot"
)

// Disk is a mounted file system.
type Disk struct {
	Dir string
	t   testing.TB
}

// Mount mounts a disk of so many bytes until the test ends. It skips the test if that is not permitted.
func Mount(t testing.TB, bytes int64) Disk {
	t.Helper()
	d := Disk{t.TempDir(), t}
	if err := unix.Mount("tmpfs", d.Dir, "tmpfs", 0, fmt.Sprint("size=", bytes)); err != nil {
		t.Skip("NOT TRIED: no small disk can be mounted here:", err)
	}
	t.Cleanup(func() { d.must(unix.Unmount(d.Dir, unix.MNT_DETACH)) })
	return d
}

func (d Disk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// Free returns the free bytes.
func (d Disk) Free() int64 {
	d.t.Helper()
	free, _, err := snapshot.DiskSpace(d.Dir)
	d.must(err)
	return int64(free) //nolint:gosec // a small disk
}

func (d Disk) otherFile() string { return filepath.Join(d.Dir, "other") }

// Leave acts as another program, whose file grows or shrinks until so many bytes are free.
func (d Disk) Leave(bytes int64) {
	d.t.Helper()
	f, err := os.OpenFile(d.otherFile(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	d.must(err)
	defer f.Close()
	for block := make([]byte, 1<<20); d.Free() > bytes; {
		if _, err := f.Write(block[:max(min(d.Free()-bytes, int64(len(block))), 0)]); !errors.Is(err, unix.ENOSPC) {
			d.must(err)
		}
	}
	if missing := bytes - d.Free(); missing > 0 {
		info, err := f.Stat()
		d.must(err)
		d.must(f.Truncate(max(info.Size()-missing, 0)))
	}
}

// Release deletes the file of Leave.
func (d Disk) Release() {
	d.t.Helper()
	d.must(os.Remove(d.otherFile()))
}
