// Package nettest provides connections for tests: a network in memory for tests in virtual time (Memory), and real
// sockets for tests of system calls (Pair).
package nettest

import (
	"net"
	"testing"
)

// Pair returns both ends of a TCP connection on this machine, which end with the test.
func Pair(t testing.TB) (dialed, accepted net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if dialed, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dialed.Close() })
	if accepted, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	return dialed, accepted
}
