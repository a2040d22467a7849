package nettest

import (
	"context"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
)

// Memory is a loopback network without sockets. Its calls block durably, so the clock of a testing/synctest bubble
// advances while goroutines wait in them. It also works in real time. Data arrives without delay.
//
// Like the real loopback network it is shared by all tests of a program, which take their ports from FreePorts or listen
// on port 0. A listener and its clients must be in the same bubble.
var Memory = &Network{listeners: make(map[netip.AddrPort]*listener)}

// Network is the type of Memory. It implements transport.Network, and is safe for concurrent use.
type Network struct {
	mu        sync.Mutex
	listeners map[netip.AddrPort]*listener
	nextPort  int // counted from firstPort
	dials     int // numbers the local ports of dialed connections
}

// FreePorts cycles through this range, which leaves room for a node's port for replica reads at an offset of 10,000.
const firstPort, lastPort = 20000, 29999

var loopback = netip.MustParseAddr("127.0.0.1")

// FreePorts reserves count consecutive ports and returns the first.
func (n *Network) FreePorts(count int) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.freePorts(count)
}

func (n *Network) freePorts(count int) int {
	if firstPort+n.nextPort+count-1 > lastPort {
		n.nextPort = 0
	}
	n.nextPort += count
	return firstPort + n.nextPort - count
}

// FreeAddr reserves one port and returns its address on 127.0.0.1.
func (n *Network) FreeAddr() string {
	return netip.AddrPortFrom(loopback, uint16(n.FreePorts(1))).String()
}

// Listen opens a port. The host is an IP address, localhost, or empty for all addresses. Port 0 selects a free one.
func (n *Network) Listen(addr string) (net.Listener, error) {
	at, err := parseAddr(addr)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if at.Port() == 0 {
		at = netip.AddrPortFrom(at.Addr(), uint16(n.freePorts(1)))
	}
	for taken := range n.listeners {
		if overlap(taken, at) {
			return nil, opError("listen", at, os.NewSyscallError("bind", syscall.EADDRINUSE))
		}
	}
	l := &listener{network: n, addr: at}
	l.changed.L = &n.mu
	n.listeners[at] = l
	return l, nil
}

// Dial connects to a listener without waiting for Accept.
func (n *Network) Dial(ctx context.Context, addr string) (net.Conn, error) {
	to, err := parseAddr(addr)
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for at, l := range n.listeners {
		if overlap(at, to) {
			n.dials++
			dialed, accepted := newConns(netip.AddrPortFrom(loopback, uint16(49152+n.dials%16384)), to)
			l.backlog = append(l.backlog, accepted)
			l.changed.Signal()
			return dialed, nil
		}
	}
	return nil, opError("dial", to, os.NewSyscallError("connect", syscall.ECONNREFUSED))
}

// DialContext is Dial with the signature that http.Transport and client.Options take.
func (n *Network) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	return n.Dial(ctx, addr)
}

func parseAddr(addr string) (netip.AddrPort, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return netip.AddrPort{}, err
	}
	switch host {
	case "":
		host = "0.0.0.0"
	case "localhost":
		host = loopback.String()
	}
	if _, err := netip.ParseAddr(host); err != nil {
		return netip.AddrPort{}, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return netip.ParseAddrPort(net.JoinHostPort(host, port))
}

// overlap reports whether a and b are the same address, or one is a wildcard that includes the other.
func overlap(a, b netip.AddrPort) bool {
	return a.Port() == b.Port() && (a.Addr() == b.Addr() || a.Addr().IsUnspecified() || b.Addr().IsUnspecified())
}

func opError(op string, addr netip.AddrPort, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: net.TCPAddrFromAddrPort(addr), Err: err}
}

// listener is an open port. The network's mutex guards backlog and closed.
type listener struct {
	network *Network
	addr    netip.AddrPort
	changed sync.Cond
	backlog []*conn
	closed  bool
}

func (l *listener) Accept() (net.Conn, error) {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	for len(l.backlog) == 0 {
		if l.closed {
			return nil, opError("accept", l.addr, net.ErrClosed)
		}
		l.changed.Wait()
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if l.closed {
		return opError("close", l.addr, net.ErrClosed)
	}
	delete(l.network.listeners, l.addr)
	for _, c := range l.backlog {
		c.Close()
	}
	l.closed, l.backlog = true, nil
	l.changed.Broadcast()
	return nil
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }
