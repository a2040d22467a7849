package redisserver_test

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/platform/rawio"
	"raftkv/tests/cluster"
)

// serveTLS is serve for clients with TLS.
func serveTLS(t *testing.T, opts redisserver.Options) *world {
	web := httptest.NewTLSServer(nil) // for its certificate
	web.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := serve(t, rawio.TLSListener(l, &tls.Config{Certificates: web.TLS.Certificates}), opts)
	w.secure = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1", DynamicRecordSizingDisabled: true}
	w.secure.RootCAs.AddCert(web.Certificate())
	return w
}

// recorder is a connection whose writes can be diverted.
type recorder struct {
	net.Conn
	to io.Writer
}

func (r *recorder) Write(b []byte) (int, error) { return r.to.Write(b) }

// dialRecorded returns a client whose records after the handshake go to a buffer. The test sends them on peer.tcp.
func (w *world) dialRecorded(t *testing.T) (*peer, *bytes.Buffer) {
	p, records := w.dial(t), new(bytes.Buffer)
	below := &recorder{p.tcp, p.tcp}
	p.halfCloser = tls.Client(below, w.secure)
	p.r = bufio.NewReader(p.halfCloser)
	p.ping()
	below.to = records
	return p, records
}

func TestTLSRecordsMaySplitAnywhere(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		w := serveTLS(t, redisserver.Options{})
		w.secure.MaxVersion = version
		other := w.dial(t)
		for _, c := range []struct{ value, packet int }{{10, 1}, {4060, 1 << 20}, {16 << 10, 1 << 20}, {40 << 10, 999}, {1 << 20, 70001}} {
			p, records := w.dialRecorded(t)
			value := strings.Repeat("v", c.value)
			p.send("SET", "k", value)
			p.send("GET", "k")
			p.CloseWrite()
			for packet := range slices.Chunk(records.Bytes(), c.packet) {
				p.tcp.SetWriteDeadline(time.Now().Add(patience))
				p.tcp.Write(packet)
				other.ping() // a partial record blocks no other client
			}
			p.want("OK")
			p.want(value)
			p.wantEnd()
		}
	}
}

func TestTLSConnectionEndsAtABadRecord(t *testing.T) {
	w := serveTLS(t, redisserver.Options{})
	truncated, records := w.dialRecorded(t)
	truncated.send("SET", "k", "v")
	truncated.tcp.Write(records.Next(records.Len() - 1))
	truncated.tcp.CloseWrite()
	truncated.wantEnd()

	corrupt, records := w.dialRecorded(t)
	corrupt.send("SET", "k", "v")
	records.Bytes()[10] ^= 1
	corrupt.tcp.Write(records.Bytes())
	if _, err := corrupt.r.ReadByte(); err == nil || !strings.Contains(err.Error(), "bad record MAC") {
		t.Errorf("no alert: %v", err)
	}
	cluster.Eventually(t, "both are disconnected", func() error {
		if n := w.Clients(); n > 0 {
			return fmt.Errorf("%d clients", n)
		}
		return nil
	})
	w.dial(t).sees("GET k", "(nil)")
}

// OpenSSL reports an end without close_notify as an error.
func TestTLSEndsWithCloseNotify(t *testing.T) {
	w := serveTLS(t, redisserver.Options{})
	w.secure.MaxVersion = tls.VersionTLS12 // it does not hide the types of records
	p := w.dial(t)
	p.ping()
	p.CloseWrite()
	const alert = 21
	if rest, err := io.ReadAll(p.tcp); err != nil || len(rest) == 0 || rest[0] != alert {
		t.Errorf("the connection ends with % x, %v", rest, err)
	}
}

func TestUnfinishedHandshakeDelaysNoPublish(t *testing.T) {
	w := serveTLS(t, redisserver.Options{SubscribeWait: 2 * patience, LoginTimeout: 2 * patience})
	w.dial(t).tcp.Write([]byte{22, 3})
	w.dial(t).sees("PUBLISH c x", "0")
}
