package redisserver_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/redis/resp"
)

// text returns the reply to a command.
func (p *peer) text(args ...string) string {
	p.t.Helper()
	p.send(args...)
	reply, err := resp.ReadReply(p.r)
	if err != nil {
		p.t.Fatalf("%q: %v", args, err)
	}
	return shown(&reply)
}

func TestClientReply(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		p.Write([]byte("CLIENT REPLY SKIP\r\nSET k 1\r\nGET k\r\nCLIENT REPLY OFF\r\nINCR k\r\nCLIENT REPLY SKIP\r\nnosuch\r\nCLIENT REPLY ON\r\nGET k\r\n"))
		p.want("1")
		p.want("OK")
		p.want("2")
		p.Write([]byte("CLIENT REPLY OFF\r\nRESET\r\n"))
		p.want("RESET")
	})
}

// Who pauses the clients of a node may go on to end that.
func TestClientPause(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		admin, p := w.dial(t), w.dial(t)
		admin.send("CLIENT", "PAUSE", "1000000", "WRITE")
		admin.want("OK")
		p.Write([]byte("GET k\r\nSET k 1\r\nGET k\r\n"))
		p.want("(nil)")
		admin.send("GET", "k")
		admin.want("(nil)")
		for !strings.Contains(admin.text("CLIENT", "LIST"), " cmd=set ") {
		}
		script := w.dial(t)
		script.send("EVAL", "return redis.call('set', KEYS[1], 2)", "1", "scripted")
		for !strings.Contains(admin.text("CLIENT", "LIST"), " cmd=eval ") {
		}
		admin.send("GET", "scripted")
		admin.want("(nil)")
		for !strings.Contains(admin.text("INFO", "clients"), "blocked_clients:2") {
		}
		reads := w.dial(t)
		reads.Write([]byte("MULTI\r\nGET scripted\r\nEXEC\r\n"))
		reads.want("OK")
		reads.want("QUEUED")
		reads.want("[(nil)]")
		admin.send("CLIENT", "PAUSE", "1", "ALL") // cannot shorten it
		admin.want("OK")
		q := w.dial(t)
		q.send("GET", "k")
		for !strings.Contains(admin.text("CLIENT", "LIST"), " cmd=get ") {
		}
		admin.send("CLIENT", "UNPAUSE")
		admin.want("OK")
		p.want("OK")
		p.want("1")
		script.want("OK")
		if _, err := resp.ReadReply(q.r); err != nil {
			t.Error(err)
		}
		// It ends by itself as well, and does not hold up the end of the server.
		start := time.Now()
		admin.send("CLIENT", "PAUSE", "50")
		admin.want("OK")
		if p.ping(); time.Since(start) < 50*time.Millisecond {
			t.Error("PING did not wait")
		}
		admin.send("CLIENT", "PAUSE", "1000000")
		admin.want("OK")
		p.send("PING")
	})
}

func TestClientKillFilters(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, q := w.dial(t), w.dial(t)
		q.ping()
		own := p.text("CLIENT", "ID")
		p.send("CLIENT", "KILL", "ID", own)
		p.want("0")
		p.send("CLIENT", "KILL", "MAXAGE", "3600", "SKIPME", "no")
		p.want("0")
		p.send("CLIENT", "KILL", "MAXAGE", "0")
		p.want("ERR maxage should be greater than 0")
		p.send("CLIENT", "KILL", "TYPE", "normal", "LADDR", w.addr, "USER", "default")
		p.want("1")
		q.wantEnd()
		p.send("CLIENT", "KILL", "ID", own, "SKIPME", "no")
		p.want("1")
		p.wantEnd()
	})
}

// Libraries read these fields, and fail without them.
func TestClientInfo(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, q := w.dial(t), w.dial(t)
		p.text("HELLO", "3")
		p.text("READONLY")
		p.text("MULTI")
		p.text("GET", "k0")
		line := q.text("CLIENT", "LIST")
		for _, field := range []string{"addr=" + p.LocalAddr().String(), "flags=xr", "multi=1", "cmd=get", "resp=3", "qbuf=", "qbuf-free=", "argv-mem=", "multi-mem=", "rbs=", "rbp=", "obl=", "oll=", "omem=", "tot-mem=", "events=r", "redir=-1", "cmd=client|list", "flags=N"} {
			if !strings.Contains(line, " "+field) {
				t.Errorf("no %s in %s", field, line)
			}
		}
		if !strings.HasPrefix(q.text("CLIENT", "INFO"), fmt.Sprintf("id=%s ", q.text("CLIENT", "ID"))) {
			t.Error("CLIENT INFO is of another connection")
		}
	})
}

// What CLIENT LIST shows is one word each.
func TestClientNames(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		for _, command := range [][]string{{"CLIENT", "SETINFO", "lib-name"}, {"CLIENT", "SETINFO", "LIB-VER"}, {"CLIENT", "SETNAME"}, {"HELLO", "2", "SETNAME"}} {
			for _, name := range []string{"a b", "a\nb", "\x1b]0;x\a", "é", "a\x7f"} {
				if said := p.text(append(command, name)...); !strings.Contains(said, "cannot contain spaces, newlines or special characters") {
					t.Errorf("%q %q: %s", command, name, said)
				}
			}
		}
		p.send("CLIENT", "SETINFO", "lib-name", "redis-py(x_v1.0)")
		p.want("OK")
		if said := p.text("CLIENT", "SETINFO", "lib-os", "a b"); !strings.Contains(said, "Unrecognized option") {
			t.Error(said)
		}
	})
}
