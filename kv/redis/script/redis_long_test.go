//go:build long

package script

import (
	"bufio"
	"net"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/tests/realredis"
)

// redisConn is a connection to a redis-server of the test's own.
type redisConn struct {
	t  testing.TB
	nc net.Conn
	in *bufio.Reader
}

func startRedis(t testing.TB) *redisConn {
	t.Helper()
	nc, err := net.Dial("unix", realredis.Start(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nc.Close() })
	return &redisConn{t: t, nc: nc, in: bufio.NewReader(nc)}
}

func (c *redisConn) do(args ...string) kv.Reply {
	c.t.Helper()
	c.nc.SetDeadline(time.Now().Add(realredis.Timeout))
	if _, err := c.nc.Write(resp.AppendCommand(nil, args...)); err != nil {
		c.t.Fatal(err)
	}
	reply, err := resp.ReadReply(c.in)
	if err != nil {
		c.t.Fatalf("reply to %q: %v", args, err)
	}
	return reply
}
