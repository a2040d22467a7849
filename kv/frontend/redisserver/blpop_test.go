package redisserver_test

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/platform/rawio"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
)

// blockingObserver tells queues what is written in a fake group.
type blockingObserver struct{ *blocking.Queues }

func (a blockingObserver) RecordSet(_ uint64, key, _ string, _ store.Kind, _ int64) {
	a.Queues.KeyWritten(key)
}
func (a blockingObserver) RecordDelete(_ uint64, key string, _ bool) { a.Queues.KeyRemoved(key) }
func (a blockingObserver) RecordFlush(uint64)                        {}

// blocks runs a test with clients that may wait for elements.
func blocks(t *testing.T, opts redisserver.Options, fn func(t *testing.T, w *world)) {
	opts.Blocked = blocking.New()
	eachWay(t, opts, func(t *testing.T, w *world) {
		w.observeWrites(opts.Blocked)
		fn(t, w)
	})
}

func (w *world) observeWrites(q *blocking.Queues) {
	for _, g := range w.groups {
		g.store.Observe(blockingObserver{q})
	}
}

// waits sends a command, and returns when the client has looked in vain, and waits.
func (p *peer) waits(w *world, other *peer, command string) {
	p.t.Helper()
	blocked := func() string {
		_, n, _ := strings.Cut(other.do("INFO", "clients"), "blocked_clients:")
		n, _, _ = strings.Cut(n, "\r")
		return n
	}
	before := blocked()
	p.send(strings.Fields(command)...)
	for until := time.Now().Add(patience); blocked() == before; {
		if time.Now().After(until) {
			p.t.Fatalf("%s does not wait", command)
		}
	}
}

// What is there is taken at once, whoever else waits for another key of the command, or for another type.
func TestBlockedByNobody(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, q, r := w.dial(t), w.dial(t), w.dial(t)
		p.waits(w, q, "BLPOP {q}high 0")
		q.sees("RPUSH {q}low 1 2", "2")
		q.sees("BLPOP {q}high {q}low 2", "[{q}low 1]")
		q.sees("SET {q}text x", "OK")
		q.sees("BLPOP {q}high {q}text 2", "WRONGTYPE Operation against a key holding the wrong kind of value")

		r.waits(w, q, "BZPOPMIN {q}high 0")
		q.sees("ZADD {q}high 1 a", "1")
		r.want("[{q}high a 1]")
		r.waits(w, q, "BZPOPMIN k 0")
		s := w.dial(t)
		s.waits(w, q, "BLPOP k 0")
		q.sees("RPUSH k v", "1")
		s.want("[k v]")
		q.sees("ZADD k 1 v", "1")
		r.want("[k v 1]")
		q.sees("RPUSH {q}high x", "1")
		p.want("[{q}high x]")
	})
}

// What comes at once is taken at once: no client waits until the one before has got his.
func TestManyAreServedAtOnce(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		const elements = 5
		q := w.dial(t)
		for range elements + 2 {
			w.dial(t).waits(w, q, "BLPOP q 0")
		}
		g := w.of("q")
		g.hold() // what they take
		push := group.NewProposal()
		push.Add(resp.AppendCommand(nil, "RPUSH", "q", "1", "1", "1", "1", "1"))
		before := g.proposed.Load()
		g.apply(push)
		for until := time.Now().Add(patience); g.proposed.Load() < before+elements; q.ping() {
			if time.Now().After(until) {
				t.Errorf("%d clients take something, not %d", g.proposed.Load()-before, elements)
				break
			}
		}
		if n := g.proposed.Load() - before; n > elements {
			t.Errorf("%d clients want one of %d elements", n, elements)
		}
		g.release()
	})
}

// Wrong arguments are refused though there is nothing to take.
func TestWrongArgumentsDoNotWait(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		for command, want := range map[string]string{
			"BLMOVE {a}1 {a}2 foo bar 1": "ERR syntax error", "BLMPOP 1 1 a UP": "ERR syntax error", "BLMPOP 1 1 a LEFT COUNT 0": "ERR count should be greater than 0",
			"BZMPOP 1 1 z MID": "ERR syntax error", "BLMPOP 1 0 a LEFT": "ERR numkeys should be greater than 0", "BLPOP a 0.01": "(nil)", "BLMOVE {a}1 {a}2 left right 0.01": "(nil)",
		} {
			if got := p.do(strings.Fields(command)...); got != want {
				t.Errorf("%s: %q instead of %q", command, got, want)
			}
		}
	})
}

// Who may not touch a key any more gets nothing of it, though he has waited.
func TestRightsLostWhileWaiting(t *testing.T) {
	blocks(t, redisserver.Options{Access: withAuthenticator("boss")}, func(t *testing.T, w *world) {
		boss, bob := w.dial(t), w.dial(t)
		boss.sees("AUTH boss", "OK")
		boss.sees("ACL SETUSER bob on "+hashedPassword("one")+" ~bob:* +@write", "OK")
		bob.sees("AUTH bob one", "OK")
		bob.waits(w, boss, "BLPOP bob:q 0")
		boss.sees("ACL SETUSER bob resetkeys ~other:*", "OK")
		boss.sees("RPUSH bob:q v", "1")
		bob.want("NOPERM No permissions to access a key")
		boss.sees("LLEN bob:q", "1")
	})
}

// A client that waits hears what others have for it.
func TestMessagesWhileWaiting(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, q := w.dial(t), w.dial(t)
		p.send("HELLO", "3")
		p.get()
		p.sees("SUBSCRIBE news", "[subscribe news 1]")
		p.waits(w, q, "BLPOP q 0")
		for i := range 3 {
			text := fmt.Sprint(i)
			q.sees("PUBLISH news "+text, "1")
			p.want("[message news " + text + "]")
		}
		q.sees("RPUSH q v", "1")
		p.want("[q v]")
	})
}

// CLIENT UNBLOCK ends the wait that there is, and no later one.
func TestUnblock(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, q := w.dial(t), w.dial(t)
		id := p.do("CLIENT", "ID")
		q.sees("CLIENT UNBLOCK "+id, "0")
		p.waits(w, q, "BLPOP q 0")
		q.sees("CLIENT UNBLOCK "+id, "1")
		p.want("(nil)")
		p.waits(w, q, "BLPOP q 0")
		q.sees("CLIENT UNBLOCK "+id+" ERROR", "1")
		p.want("UNBLOCKED client unblocked via CLIENT UNBLOCK")

		q.sees("RPUSH q 1", "1")
		g := w.of("q")
		select {
		case <-g.asked:
		default:
		}
		g.hold()
		p.send("BLPOP", "q", "0")
		<-g.asked // it is about to get the element
		q.send("CLIENT", "UNBLOCK", id)
		r := w.dial(t)
		for range 100 {
			r.ping()
		}
		g.release()
		p.want("[q 1]")
		q.want("0")
		q.sees("RPUSH q 2", "1")
		p.sees("BLPOP q 0", "[q 2]")
	})
}

// CLIENT PAUSE holds those who wait already, too.
func TestPauseHoldsBlockedClients(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, q := w.dial(t), w.dial(t)
		p.waits(w, q, "BLPOP q 0")
		q.sees("CLIENT PAUSE 100000 WRITE", "OK")
		push := group.NewProposal() // by a client of another node
		push.Add(resp.AppendCommand(nil, "RPUSH", "q", "v"))
		w.of("q").Propose(push)
		push.Wait()
		for range 100 {
			q.ping()
		}
		q.sees("LLEN q", "1")
		q.sees("CLIENT UNPAUSE", "OK")
		p.want("[q v]")
	})
}

// No element is taken for a client that has gone, whatever it has sent before.
func TestGoneWhileWaiting(t *testing.T) {
	web := httptest.NewTLSServer(nil)
	defer web.Close()
	for _, secure := range []bool{false, true} {
		t.Run(fmt.Sprint("TLS=", secure), func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			if secure {
				l = rawio.TLSListener(l, &tls.Config{Certificates: web.TLS.Certificates})
			}
			q := blocking.New()
			w := serve(t, l, redisserver.Options{Blocked: q})
			w.observeWrites(q)
			dial := func() (net.Conn, *bufio.Reader) {
				nc, err := net.Dial("tcp", w.addr)
				if err != nil {
					t.Fatal(err)
				}
				if secure {
					nc = tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
				}
				nc.SetDeadline(time.Now().Add(patience))
				return nc, bufio.NewReader(nc)
			}
			other, replies := dial()
			defer other.Close()
			do := func(args ...string) string {
				other.Write(resp.AppendCommand(nil, args...))
				r, err := resp.ReadReply(replies)
				if err != nil {
					t.Fatal(err)
				}
				return shown(&r)
			}
			for _, more := range []string{"", "PING\r\n"} {
				gone, _ := dial()
				gone.Write(append(resp.AppendCommand(nil, "BLPOP", "jobs", "0"), more...))
				for until := time.Now().Add(patience); q.Len() == 0; do("PING") {
					if time.Now().After(until) {
						t.Fatal("nobody waits")
					}
				}
				gone.Close()
				if got := do("RPUSH", "jobs", "x"); got != "1" {
					t.Errorf("RPUSH: %s", got)
				}
				for until := time.Now().Add(patience); w.Clients() > 1; do("PING") {
					if time.Now().After(until) {
						t.Fatal("the client that has gone keeps its place")
					}
				}
				if got := do("LPOP", "jobs"); got != "x" {
					t.Errorf("the element is gone with the client: %s", got)
				}
			}
		})
	}
}

// Pairs are written as such however many they are.
func TestManyScores(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		p.send("HELLO", "3")
		p.get()
		const members = 3 * redisserver.FlushBytes / 500
		add, want := []string{"ZADD", "z"}, []string(nil)
		for i := range members {
			member := fmt.Sprintf("%0500d", i)
			add, want = append(add, fmt.Sprint(i), member), append(want, fmt.Sprintf("[%s %d]", member, i))
		}
		p.send(add...)
		p.want(fmt.Sprint(members))
		p.send("ZRANGE", "z", "0", "-1", "WITHSCORES")
		if got := p.get(); got != "["+strings.Join(want, " ")+"]" {
			t.Errorf("a reply of %d bytes: %.100s", len(got), got)
		}
		p.ping()
	})
}

// The command is proxied because that needs no socket, which would stop virtual time.
func TestCommandYieldsToWokenWaiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, q := newFakeGroup(1), blocking.New()
		node := &fakeNode{groups: []*fakeGroup{g}}
		server := redisserver.New(node, redisserver.Options{MaxValue: 1 << 20, Logger: slog.New(slog.DiscardHandler), Blocked: q})
		defer server.Close()
		popped, later := make(chan string), make(chan string)
		go func() { popped <- serveProxied(t, server, node, `"DB":0`, "BLPOP q 0") }()
		synctest.Wait()
		g.write("RPUSH", "q", "a", "b")
		g.refuse(1) // the owner pauses before its second round
		q.KeyWritten("q")
		synctest.Wait()
		go func() { later <- serveProxied(t, server, node, `"DB":0`, "LPOP q") }()
		if got := <-popped + <-later; got != "[q a]b" {
			t.Errorf("BLPOP and LPOP get %s", got)
		}
	})
}

// A batch whose outcome is unknown is not sent again. After a definite refusal it is, and its waiters keep their order.
func TestFailedBatch(t *testing.T) {
	for refusal, want := range map[kv.ReplyError][3]string{
		kv.ErrUncertain: {string(kv.ErrUncertain), string(kv.ErrUncertain), "[q a]"},
		kv.ErrNoLeader:  {"[q a]", "[q b]", "[q c]"},
		kv.ErrBusy:      {"[q a]", "[q b]", "[q c]"},
	} {
		blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
			other, g, all := w.dial(t), w.of("q"), []*peer{w.dial(t), w.dial(t), w.dial(t)}
			for _, p := range all {
				p.waits(w, other, "BLPOP q 0")
			}
			g.hold()
			g.write("RPUSH", "q", "a", "b")
			<-g.asked
			g.write("RPUSH", "q", "c")
			g.refuseWith(refusal, 2)
			g.release()
			for i, p := range all {
				p.want(want[i])
			}
		})
	}
}
