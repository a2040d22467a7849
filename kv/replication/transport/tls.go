package transport

import (
	"context"
	"crypto/tls"
	"net"
)

// tlsNetwork is another network with TLS at both ends.
type tlsNetwork struct {
	plain          Network
	server, client *tls.Config
}

var _ Network = tlsNetwork{}

// TLS returns a network whose nodes show each other certificates, as the two sides are
// configured. A node's certificate must be for the host that others reach it by.
func TLS(plain Network, server, client *tls.Config) Network { return tlsNetwork{plain, server, client} }

func (n tlsNetwork) Listen(addr string) (net.Listener, error) {
	l, err := n.plain.Listen(addr)
	if err != nil {
		return nil, err
	}
	return tls.NewListener(l, n.server), nil
}

func (n tlsNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	config := n.client
	if config.ServerName == "" {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		config = config.Clone()
		config.ServerName = host
	}
	plain, err := n.plain.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		plain.Close()
		return nil, err
	}
	return conn, nil
}
