//go:build unix

package rawio

import "golang.org/x/sys/unix"

// pollPeerClosed asks poll(2) for the end of the peer's data, even behind unread bytes. Linux reports that as POLLRDHUP (0x2000).
// macOS ignores that bit, and reports POLLHUP only if it is requested: see poll_nocancel in XNU, which differs from its manual.
const pollPeerClosed = 0x2000 | unix.POLLHUP

// HungUp is PeerClosed for a file descriptor.
func HungUp(fd int) bool {
	look := []unix.PollFd{{Fd: int32(fd), Events: pollPeerClosed}} //nolint:gosec // a descriptor is a C int
	_, err := unix.Poll(look, 0)
	return err == nil && look[0].Revents != 0
}
