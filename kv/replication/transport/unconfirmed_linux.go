package transport

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// limitUnconfirmed lets a connection end when what was sent on it has not reached
// the other host's kernel for so long. Without that, TCP tries again at ever longer
// intervals: a link that was cut for a minute stays silent for up to another one
// when it is mended, while a new connection works at once. Connections that are not
// TCP's stay as they are. It also lowers the retransmission timeout.
func limitUnconfirmed(nc net.Conn, limit time.Duration) {
	if c, ok := nc.(interface{ NetConn() net.Conn }); ok { // TLS
		nc = c.NetConn()
	}
	c, ok := nc.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return // it is closed
	}
	// An error costs what is told above, and nothing else. The limit is TCP_USER_TIMEOUT
	// of RFC 5482, in ms.
	raw.Control(func(fd uintptr) {
		unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
		lowerRetransmissionTimeout(int(fd))
	})
}

// minRetransmissionTimeout replaces the kernel's 200 ms, which it adds to the round trip. A batch is often alone on its connection, so
// no later packet reveals its loss.
const minRetransmissionTimeout = 10 * time.Millisecond

// lowerRetransmissionTimeout has no effect before Linux 6.15. The kernel demands two of its ticks, which are 20 ms at most.
func lowerRetransmissionTimeout(fd int) {
	for _, timeout := range []time.Duration{minRetransmissionTimeout, 2 * minRetransmissionTimeout} {
		if unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_RTO_MIN_US, int(timeout.Microseconds())) == nil {
			return
		}
	}
}
