//go:build unix

package poison

import (
	"os"

	"golang.org/x/sys/unix"
)

func mapShared(file *os.File, size int) ([]byte, error) {
	return unix.Mmap(int(file.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
}

func syncMapping(b []byte) error { return unix.Msync(b, unix.MS_SYNC) }

func unmap(b []byte) error { return unix.Munmap(b) }
