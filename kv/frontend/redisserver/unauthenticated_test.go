package redisserver_test

import (
	"strings"
	"testing"

	"raftkv/kv/frontend/inbox"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/redis/resp"
)

// Who has not logged in may send no more than logging in takes.
func TestUnauthenticatedLimits(t *testing.T) {
	eachWay(t, redisserver.Options{Password: "secret"}, func(t *testing.T, w *world) {
		for _, c := range []struct{ send, want string }{
			{"*11\r\n", "ERR Protocol error: unauthenticated multibulk length"},
			{"*2\r\n$4\r\nAUTH\r\n$16385\r\n", "ERR Protocol error: unauthenticated bulk length"},
		} {
			p := w.dial(t)
			p.Write([]byte(c.send))
			p.want(c.want)
			p.wantEnd()
		}
		long := strings.Repeat("x", inbox.UnauthenticatedMaxArgBytes)
		p := w.dial(t)
		p.Write(resp.AppendCommand(nil, "HELLO", long, long, long)) // it would need credit of the node's budget
		p.wantEnd()
		p = w.dial(t)
		p.send("AUTH", long)
		p.want("WRONGPASS invalid username-password pair or user is disabled.")
		large := []string{"DEL"}
		for range 100 {
			large = append(large, "{a}"+long)
		}
		// At once, as clients do that send a whole pipeline.
		p.Write(resp.AppendCommand(resp.AppendCommand(nil, "AUTH", "secret"), large...))
		p.want("OK")
		p.want("0")
		// A connection that has a large buffer may log out and in again.
		p.Write(resp.AppendCommand(resp.AppendCommand(nil, large[:4]...), "RESET"))
		p.want("0")
		p.want("RESET")
		p.send("AUTH", "secret")
		p.want("OK")
		// Writes widen the next read if they fill the first buffer, of 4 KiB.
		p = w.member(t, "secret")
		write := resp.AppendCommand(nil, "SET", "k", strings.Repeat("v", 4040))
		p.Write(resp.AppendCommand(resp.AppendCommand(write, "RESET"), "AUTH", "secret"))
		p.want("OK")
		p.want("RESET")
		p.want("OK")
	})
}

// A command may come in any number of packets.
func TestCommandInPieces(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		raw := resp.AppendCommand(nil, append([]string{"MSET"}, strings.Fields(strings.Repeat("{a}1 x {a}2 y ", 200))...)...)
		raw = resp.AppendCommand(resp.AppendCommand(raw, "PING"), "GET", "{a}2")
		for len(raw) > 0 {
			n := min(len(raw), 97)
			p.Write(raw[:n])
			raw = raw[n:]
		}
		p.want("OK")
		p.want("PONG")
		p.want("y")
	})
}
