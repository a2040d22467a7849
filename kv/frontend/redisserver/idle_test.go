package redisserver_test

import (
	"bufio"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http/httptest"
	"testing"
	"time"

	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/platform/rawio"
	"raftkv/kv/redis/resp"
)

// client returns the first client that begins: on a busy machine it may have been silent for too long before.
func (w *world) client(t *testing.T, begins func(*peer) bool) *peer {
	t.Helper()
	for until := time.Now().Add(patience); time.Now().Before(until); {
		if p := w.dial(t); begins(p) {
			return p
		}
	}
	t.Fatal("no client gets as far as it should")
	return nil
}

// ok tells whether a command is answered with OK.
func (p *peer) ok(args ...string) bool {
	p.Write(resp.AppendCommand(nil, args...))
	reply, err := resp.ReadReply(p.r)
	return err == nil && shown(&reply) == "OK"
}

// member returns a client that has logged in.
func (w *world) member(t *testing.T, password string) *peer {
	t.Helper()
	return w.client(t, func(p *peer) bool { return p.ok("AUTH", password) })
}

func TestLoginTimeout(t *testing.T) {
	eachWay(t, redisserver.Options{Password: "secret", LoginTimeout: 300 * time.Millisecond}, func(t *testing.T, w *world) {
		member, leaves := w.member(t, "secret"), w.member(t, "secret")
		w.dial(t).wantEnd()
		half := w.dial(t)
		half.Write([]byte("*2\r\n$4\r\nAUTH\r\n"))
		half.wantEnd()
		leaves.send("RESET")
		leaves.want("RESET")
		leaves.wantEnd()
		member.ping()
	})
}

// Whose command is being executed is not idle, nor who monitors others.
func TestIdleTimeout(t *testing.T) {
	eachWay(t, redisserver.Options{IdleTimeout: 300 * time.Millisecond}, func(t *testing.T, w *world) {
		w.groups[0].hold()
		w.groups[1].hold()
		w.client(t, func(p *peer) bool { return p.ok("MONITOR") })
		busy := w.client(t, func(p *peer) bool {
			p.Write(resp.AppendCommand(nil, "SET", "a", "1"))
			select {
			case <-w.of("a").asked:
				return true
			case <-time.After(time.Second):
				return false
			}
		})
		w.dial(t).wantEnd()
		w.dial(t).wantEnd()
		if n := w.Clients(); n < 2 {
			t.Errorf("%d clients are left", n)
		}
		w.groups[0].release()
		w.groups[1].release()
		busy.want("OK")
	})
}

// Who does not log in makes place for others.
func TestUnauthenticatedClientsAreEvicted(t *testing.T) {
	eachWay(t, redisserver.Options{Password: "secret", MaxClients: 3, LoginTimeout: time.Hour}, func(t *testing.T, w *world) {
		member := w.member(t, "secret")
		for range 4 {
			w.dial(t)
		}
		w.member(t, "secret").ping()
		member.ping()
	})
}

// Whoever watches the node hears that clients are refused.
func TestFull(t *testing.T) {
	eachWay(t, redisserver.Options{MaxClients: 1}, func(t *testing.T, w *world) {
		w.dial(t).ping()
		if full := w.Full(); full != 0 {
			t.Errorf("nobody was refused, and it is full with %d", full)
		}
		w.dial(t).want("ERR max number of clients reached")
		if full := w.Full(); full != 1 {
			t.Errorf("it is full with %d clients, not with 1", full)
		}
	})
}

func TestTLSTimeout(t *testing.T) {
	web := httptest.NewTLSServer(nil) // for its certificate
	defer web.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := redisserver.New(&fakeNode{}, redisserver.Options{LoginTimeout: 300 * time.Millisecond, Logger: slog.New(slog.DiscardHandler)})
	done := make(chan error, 1)
	go func() { done <- s.Serve(rawio.TLSListener(l, &tls.Config{Certificates: web.TLS.Certificates})) }()
	defer func() {
		s.Close()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	nc, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	nc.SetDeadline(time.Now().Add(patience))
	if n, err := io.Copy(io.Discard, bufio.NewReader(nc)); err != nil {
		t.Errorf("%d bytes, then %v", n, err)
	}
}
