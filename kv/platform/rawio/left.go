package rawio

import (
	"net"
	"syscall"
)

// Left tells whether the other side of a connection has closed it, or all is broken. What came before that need not have
// been read. What has no socket may tell it itself.
func Left(nc net.Conn) bool {
	if knows, ok := nc.(interface{ Left() bool }); ok {
		return knows.Left()
	}
	if inner, ok := nc.(interface{ NetConn() net.Conn }); ok { // of TLS
		nc = inner.NetConn()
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
	return left || err != nil // it is closed here
}
