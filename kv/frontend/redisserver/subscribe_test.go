package redisserver_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/redisserver"
)

// Whoever listens hears each message once and in order, behind the reply to SUBSCRIBE.
func TestMessages(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, q := w.dial(t), w.dial(t)
		p.send("SUBSCRIBE", "news", "other", "news")
		p.want("[subscribe news 1]")
		p.want("[subscribe other 2]")
		p.want("[subscribe news 2]")
		p.send("PSUBSCRIBE", "n*s")
		p.want("[psubscribe n*s 3]")
		const n = 200
		for i := range n {
			q.send("PUBLISH", "news", fmt.Sprint(i))
		}
		for range n {
			q.want("2")
		}
		for i := range n {
			a, b := p.get(), p.get()
			if want := fmt.Sprintf("[message news %d][pmessage n*s news %d]", i, i); a+b != want {
				t.Fatalf("%s%s instead of %s", a, b, want)
			}
		}
		q.send("PUBLISH", "nobody", "x")
		q.want("0")
		q.send("SPUBLISH", "news", "x")
		q.want("0")
		p.send("GET", "x")
		p.want("ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
		p.send("PING")
		p.want("[pong ]")
		p.send("UNSUBSCRIBE")
		p.want("[unsubscribe news 2]")
		p.want("[unsubscribe other 1]")
		p.send("PUNSUBSCRIBE", "n*s", "x")
		p.want("[punsubscribe n*s 0]")
		p.want("[punsubscribe x 0]")
		p.send("UNSUBSCRIBE")
		p.want("[unsubscribe (nil) 0]")
		p.send("PING")
		p.want("PONG")
		q.send("PUBLISH", "news", "x")
		q.want("0")
	})
}

// A client that speaks RESP3 may do everything while it listens, also to itself.
func TestMessagesBesideCommands(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		p.send("HELLO", "3")
		p.get()
		p.send("SSUBSCRIBE", "{a}1", "{a}2")
		p.want("[ssubscribe {a}1 1]")
		p.want("[ssubscribe {a}2 2]")
		p.send("SSUBSCRIBE", "a", "b")
		p.want("CROSSSLOT Keys in request don't hash to the same slot")
		p.send("SPUBLISH", "{a}1", "x")
		p.want("1")
		p.want("[smessage {a}1 x]")
		p.send("SET", "a", "1")
		p.want("OK")
		p.send("PUBSUB", "SHARDCHANNELS")
		p.want("[{a}1 {a}2]")
		p.send("PUBSUB", "SHARDNUMSUB", "{a}1", "z")
		p.want("[{a}1 1 z 0]")
		p.send("PUBSUB", "CHANNELS")
		p.want("[]")
		p.send("CLIENT", "LIST", "TYPE", "pubsub")
		if line := p.get(); !strings.Contains(line, " ssub=2 ") || !strings.Contains(line, "flags=P ") {
			t.Error(line)
		}
		p.send("RESET")
		p.want("RESET")
		p.send("PUBSUB", "SHARDCHANNELS")
		p.want("[]")
	})
}

// What a script or a transaction says is heard when it has succeeded, and once.
func TestMessagesOfScripts(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, q := w.dial(t), w.dial(t)
		p.send("SUBSCRIBE", "a")
		p.want("[subscribe a 1]")
		q.send("EVAL", "redis.call('SET', KEYS[1], 1) return redis.call('PUBLISH', 'a', 'first')", "1", "k")
		q.want("1")
		q.send("EVAL", "redis.call('PUBLISH', 'a', 'never') redis.call('SET', KEYS[1], 2) error('x')", "1", "k")
		if got := q.get(); !strings.HasPrefix(got, "ERR ") {
			t.Error(got)
		}
		// One that returns an error has done its work all the same.
		q.send("EVAL", "redis.call('PUBLISH', 'a', 'returned') redis.call('SET', KEYS[1], 2) return redis.error_reply('MY x')", "1", "k")
		q.want("MY x")
		q.send("EVAL", "redis.call('PUBLISH', 'a', 'without a key') return redis.error_reply('MY x')", "0")
		q.want("MY x")
		q.send("EVAL_RO", "return {err = 'MY ' .. redis.call('GET', KEYS[1])}", "1", "k")
		q.want("MY 2")
		q.send("MULTI")
		q.want("OK")
		q.send("PUBLISH", "a", "second")
		q.want("QUEUED")
		q.send("SET", "k", "3")
		q.want("QUEUED")
		q.send("SUBSCRIBE", "a")
		if got := q.get(); !strings.HasPrefix(got, "ERR ") {
			t.Error(got)
		}
		q.send("DISCARD")
		q.want("OK")
		q.send("MULTI")
		q.send("PUBLISH", "a", "third")
		q.send("SET", "k", "3")
		q.send("EXEC")
		q.want("OK")
		q.want("QUEUED")
		q.want("QUEUED")
		q.want("[1 OK]")
		p.want("[message a first]")
		p.want("[message a returned]")
		p.want("[message a without a key]")
		p.want("[message a third]")
	})
}

// The messages of a transaction come behind its reply, in the order of its commands.
func TestMessagesOfTransactions(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, q := w.dial(t), w.dial(t)
		p.send("HELLO", "3")
		p.get()
		for _, listener := range []*peer{p, q} {
			listener.send("SUBSCRIBE", "a")
			listener.want("[subscribe a 1]")
		}
		const say = "return redis.call('PUBLISH', 'a', ARGV[1])"
		for _, command := range [][]string{
			{"MULTI"}, {"EVAL", say, "0", "1"}, {"PUBLISH", "a", "2"}, {"SET", "k", "v"},
			{"EVAL", say + " .. {}", "0", "never"}, {"EVAL", say, "1", "k", "3"}, {"PUBLISH", "a", "4"},
		} {
			p.do(command...)
		}
		p.send("EXEC")
		if got := p.get(); !strings.HasPrefix(got, "[2 2 OK ERR ") || !strings.HasSuffix(got, " 2 2]") {
			t.Error(got)
		}
		for _, listener := range []*peer{p, q} {
			for i := range 4 {
				listener.want(fmt.Sprintf("[message a %d]", i+1))
			}
		}
	})
}

// No message comes behind the reply that ends a subscription: a client of RESP2 would take it for the
// reply to its next command.
func TestNoMessageAfterTheEnd(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, stop := w.dial(t), make(chan struct{})
		var all sync.WaitGroup
		defer all.Wait()
		defer close(stop)
		for range 4 {
			q := w.dial(t)
			all.Go(func() {
				for {
					select {
					case <-stop:
						return
					default:
						q.do("PUBLISH", "a", "x")
					}
				}
			})
		}
		for i := range 1000 {
			p.send("SUBSCRIBE", "a")
			p.want("[subscribe a 1]")
			end := [][2]string{{"UNSUBSCRIBE", "[unsubscribe a 0]"}, {"RESET", "RESET"}}[i%2]
			p.send(end[0])
			got := p.get()
			for got == "[message a x]" {
				got = p.get()
			}
			if got != end[1] {
				t.Fatalf("%s: %s", end[0], got)
			}
			p.ping()
		}
	})
}

// CLIENT REPLY holds back no reply that begins or ends a subscription, as in Redis.
func TestSubscriptionsWithoutReplies(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		p.send("HELLO", "3")
		p.get()
		p.send("CLIENT", "REPLY", "SKIP")
		p.send("SUBSCRIBE", "a", "b", "c")
		for i, name := range []string{"a", "b", "c"} {
			p.want(fmt.Sprintf("[subscribe %s %d]", name, i+1))
		}
		p.ping()
		p.send("CLIENT", "REPLY", "OFF")
		p.send("PING")
		p.send("UNSUBSCRIBE", "a", "b")
		p.want("[unsubscribe a 2]")
		p.want("[unsubscribe b 1]")
		p.send("PING")
		p.send("CLIENT", "REPLY", "ON")
		p.want("OK")
		p.send("CLIENT", "REPLY", "SKIP")
		p.send("CLIENT", "REPLY", "SKIP")
		p.send("ECHO", "skipped")
		p.ping()
	})
}

// A script learns how many hear it, those who listen by patterns included, as PUBLISH answers.
func TestScriptPublishCountsReceivers(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, q := w.dial(t), w.dial(t)
		p.send("SUBSCRIBE", "news")
		p.want("[subscribe news 1]")
		p.send("PSUBSCRIBE", "n*", "*s", "x*")
		p.want("[psubscribe n* 2]")
		p.want("[psubscribe *s 3]")
		p.want("[psubscribe x* 4]")
		q.send("PUBLISH", "news", "1")
		q.want("3")
		q.send("EVAL", "return redis.call('PUBLISH', 'news', '2')", "0")
		q.want("3")
		q.send("EVAL", "return redis.call('SPUBLISH', 'news', '2')", "0")
		q.want("0")
	})
}

// Names are bounded, and so is what waits for a client that does not read: its connection ends.
func TestLimitsOfMessages(t *testing.T) {
	eachWay(t, redisserver.Options{Memory: budget.New(2 << 20), WriteTimeout: time.Second}, func(t *testing.T, w *world) {
		p, q := w.dial(t), w.dial(t)
		long := strings.Repeat("x", pubsub.MaxChannel+1)
		for _, command := range [][]string{{"SUBSCRIBE", long}, {"PSUBSCRIBE", long}, {"PUBLISH", long, "x"}} {
			p.send(command...)
			p.want("ERR the name of a channel has 1025 bytes, the limit is 1024")
		}
		p.send("SUBSCRIBE", "a")
		p.want("[subscribe a 1]")
		p.tcp.SetReadBuffer(4 << 10) // so that the sockets hold little
		message := strings.Repeat("x", 256<<10)
		for heard := "1"; heard == "1"; { // until p is cut off
			q.send("PUBLISH", "a", message)
			heard = q.get()
		}
		q.send("PUBSUB", "NUMSUB", "a")
		q.want("[a 0]")
	})
}

// Users hear the channels that begin as their keys do, for as long as they may.
func TestMessagesOfUsers(t *testing.T) {
	one := hashedPassword("one")
	eachWay(t, redisserver.Options{Access: withAuthenticator("boss"), LoginTimeout: patience}, func(t *testing.T, w *world) {
		boss, app := w.dial(t), w.dial(t)
		boss.says("AUTH boss", "+OK")
		boss.says("ACL SETUSER app on "+one+" resetkeys ~app:* +@read", "+OK")
		app.says("SUBSCRIBE app:1", "-NOAUTH")
		app.says("AUTH app one", "+OK")
		for _, x := range [][2]string{
			{"SUBSCRIBE app:1 other", "-NOPERM No permissions to access a channel"},
			{"SSUBSCRIBE other", "-NOPERM"},
			{"PSUBSCRIBE *", "-NOPERM"},
			{"PSUBSCRIBE ap*", "-NOPERM"},
			{"PUBLISH app:1 x", "-NOPERM"},
			{"PUBSUB CHANNELS", "-NOPERM"},
			{"PUBSUB CHANNELS app:*", "*0"},
		} {
			app.says(x[0], x[1])
		}
		app.send("PSUBSCRIBE", "app:*")
		app.want("[psubscribe app:* 1]")
		boss.says("PUBLISH other x", ":0")
		boss.says("PUBLISH app:1 x", ":1")
		app.want("[pmessage app:* app:1 x]")
		boss.says("ACL SETUSER app resetkeys ~more:*", "+OK")
		app.wantEnd()
	})
}
