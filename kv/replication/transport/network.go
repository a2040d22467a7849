package transport

import (
	"context"
	"net"
)

// Network makes connections between nodes. They must behave as TCP's do: bytes
// arrive in order or not at all, however late. The simulator
// and tests in virtual time have networks in memory. Methods may be called from any
// goroutine.
type Network interface {
	Listen(addr string) (net.Listener, error)
	// Dial connects to a node before ctx ends.
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// TCP is the operating system's network.
var TCP Network = tcp{}

type tcp struct{}

func (tcp) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }

func (tcp) Dial(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}
