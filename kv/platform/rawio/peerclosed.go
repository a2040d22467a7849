package rawio

import (
	"net"
	"syscall"
)

// PeerClosed reports whether the peer has closed the connection, or the connection is broken, even if unread data
// remains. A connection without a socket can answer through a method Left.
func PeerClosed(nc net.Conn) bool {
	if knows, ok := nc.(interface{ Left() bool }); ok {
		return knows.Left()
	}
	if inner, ok := nc.(interface{ NetConn() net.Conn }); ok { // of TLS
		return PeerClosed(inner.NetConn())
	}
	sc, ok := nc.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return true
	}
	left := false
	err = raw.Control(func(fd uintptr) { left = HungUp(int(fd)) })
	return left || err != nil // an error means that it was closed locally
}
