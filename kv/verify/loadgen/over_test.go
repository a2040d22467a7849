package loadgen

import (
	"errors"
	"net"
	"testing"

	"raftkv/tests/cluster"
)

// A server may end a connection that is idle, as one does that hands over to others. The next
// request goes by a new one, and does not fail.
func TestIdleConnectionThatTheServerEnds(t *testing.T) {
	ways := map[string]*hub{"alone": nil}
	shared, err := newHub()
	if err == nil {
		defer shared.close()
		ways["hub"] = shared
	} else if !errors.Is(err, errors.ErrUnsupported) { // the portable build has no hub
		t.Fatal(err)
	}
	for way, h := range ways {
		t.Run(way, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			go func() {
				for { // each connection has one answer
					nc, err := l.Accept()
					if err != nil {
						return
					}
					if _, err := nc.Read(make([]byte, 1000)); err == nil {
						_, _ = nc.Write([]byte("+OK\r\n"))
					}
					nc.Close()
				}
			}()
			target := Redis([]string{l.Addr().String()}, RedisOptions{})
			target.routes.Store(&routes{addrs: target.seeds})
			c, err := target.dial(t.Context(), 0, h)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			for i := range 3 {
				batch := []Op{{Kind: Write, Key: []byte("a"), Value: []byte("1")}}
				if err := c.Do(t.Context(), batch); err != nil || batch[0].Failure != "" {
					t.Fatalf("request %d: %v, %s", i, err, batch[0].Failure)
				}
				cluster.Eventually(t, "the end of the connection is noticed", func() error {
					if !c.(*redisConn).sockets[0].over() {
						return errors.New("it is taken to be open")
					}
					return nil
				})
			}
		})
	}
}
