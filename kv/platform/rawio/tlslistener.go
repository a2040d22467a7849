package rawio

import (
	"crypto/tls"
	"net"
)

// TLSListener is tls.NewListener for connections that an event loop can take over.
func TLSListener(l net.Listener, config *tls.Config) net.Listener {
	return tls.NewListener(replaceableListener{l}, config)
}

type replaceableListener struct{ net.Listener }

func (l replaceableListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &replaceableConn{nc}, nil
}

// replaceableConn lies below a tls.Conn, which cannot change its connection by itself.
type replaceableConn struct{ net.Conn }

func (c *replaceableConn) NetConn() net.Conn { return c.Conn }
