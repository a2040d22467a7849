//go:build !linux && !wasm

package rawio

import (
	"errors"

	"golang.org/x/sys/unix"
)

// HungUp is PeerClosed for a file descriptor. On this system it misses a close that follows unread data.
func HungUp(fd int) bool {
	n, _, err := unix.Recvfrom(fd, make([]byte, 1), unix.MSG_PEEK|unix.MSG_DONTWAIT)
	return n <= 0 && !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EINTR)
}
