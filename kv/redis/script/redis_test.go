package script

import (
	"bufio"
	"context"
	"net"
	"strconv"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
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

// local is a Host that executes commands on a store of its own.
type local struct {
	ctx   execute.Ctx
	index uint64
}

func newLocal() *local {
	return &local{ctx: execute.Ctx{Store: store.New(), MaxValue: 1 << 20}}
}

func (h *local) UsedKeys() int { return 0 }

func (h *local) Call(args [][]byte) (kv.Reply, error) {
	h.index++
	h.ctx.Store.Advance(time.Now().UnixMilli(), h.index)
	spec := command.Lookup(args[0])
	if spec == nil || !spec.OnStore {
		return kv.ErrorReply("ERR Unknown Redis command called from script"), nil
	}
	if spec.CheckArity(len(args)) != nil {
		return kv.ErrorReply("ERR Wrong number of args calling Redis command from script"), nil
	}
	return execute.Run(&h.ctx, spec, args), nil
}

func (h *local) Allows(args [][]byte) (allowed, known bool) {
	return true, command.Lookup(args[0]) != nil
}

func (h *local) Log(int, string) {}

// eval runs EVAL with the arguments that follow it.
func (h *local) eval(text string, args ...string) kv.Reply {
	s, err := Compile(text)
	if err != "" {
		return err.Reply()
	}
	n, _ := strconv.Atoi(args[0])
	var words [][]byte
	for _, a := range args[1:] {
		words = append(words, []byte(a))
	}
	result, bad := Run(context.Background(), s, words[:n], words[n:], h)
	if bad != nil {
		return kv.ErrorReply(bad.Error())
	}
	return result.Reply
}
