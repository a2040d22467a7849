package loadgen

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/resp"
)

// loginAt logs in at a server that calls heard when it has the password, and then agrees.
func loginAt(ctx context.Context, t *testing.T, heard func()) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() { l.Close(); <-done })
	go func() {
		defer close(done)
		nc, err := l.Accept()
		if err != nil {
			return
		}
		defer nc.Close()
		if _, err := resp.ReadReply(bufio.NewReader(nc)); err == nil {
			heard()
			_, _ = nc.Write([]byte("+OK\r\n")) // the client tells if it does not come
		}
	}()
	s, err := Redis(nil, RedisOptions{Password: "secret"}).dialSocket(ctx, l.Addr().String(), nil)
	if err == nil {
		s.close()
	}
	return err
}

// All clients begin at once, and their handshakes and passwords keep a machine busy for long.
func TestLoginMayTakeLongerThanConnecting(t *testing.T) {
	t.Parallel()
	if err := loginAt(t.Context(), t, func() { timing.Pause(t.Context(), dialTimeout+100*time.Millisecond) }); err != nil {
		t.Error(err)
	}
}

func TestLoginEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if err := loginAt(ctx, t, func() { cancel(); <-t.Context().Done() }); !errors.Is(err, context.Canceled) {
		t.Errorf("it ended with %v", err)
	}
}

// On a busy machine no server may tell the slots as quickly as it should.
func TestSlowServersAreAskedAgain(t *testing.T) {
	t.Parallel()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	t.Cleanup(func() { l.Close(); server.Wait() })
	server.Go(func() {
		for _, answer := range []string{"", "-ERR no cluster\r\n"} {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = nc.Write([]byte(answer)) // the client tells if it does not come
			_, _ = io.Copy(io.Discard, nc)
			nc.Close()
		}
	})
	if _, err := Redis([]string{l.Addr().String()}, RedisOptions{}).refresh(t.Context(), nil, ""); err != nil {
		t.Error(err)
	}
}
