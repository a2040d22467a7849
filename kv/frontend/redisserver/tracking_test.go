package redisserver_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/tracking"
	"raftkv/kv/redis/store"
	"raftkv/shard"
)

// trackingObserver tells a table what changes in a fake group.
type trackingObserver struct {
	*tracking.Table
	group *fakeGroup
}

func (o trackingObserver) RecordSet(_ uint64, key, _ string, _ store.Kind, _ int64) { o.change(key) }
func (o trackingObserver) RecordDelete(_ uint64, key string, _ bool)                { o.change(key) }
func (o trackingObserver) RecordFlush(uint64)                                       { o.InvalidateSlots([]shard.Range{shard.All}) }

func (o trackingObserver) change(key string) {
	by, _ := o.group.author.(*tracking.Reader)
	o.Changed(key, by)
	o.Broadcast()
}

func tracks(t *testing.T, fn func(t *testing.T, w *world, table *tracking.Table)) {
	table := tracking.New()
	eachWay(t, redisserver.Options{Tracking: table}, func(t *testing.T, w *world) {
		for _, g := range w.groups {
			g.store.Observe(trackingObserver{table, g})
		}
		fn(t, w, table)
	})
}

// sees sends a command and expects replies.
func (p *peer) sees(command string, want ...string) {
	p.t.Helper()
	p.send(strings.Fields(command)...)
	for _, w := range want {
		p.want(w)
	}
}

// A client hears once of each key that it has read and that changes.
func TestTracking(t *testing.T) {
	tracks(t, func(t *testing.T, w *world, _ *tracking.Table) {
		p, q := w.dial(t), w.dial(t)
		p.send("HELLO", "3")
		p.get()
		q.sees("SET a 1", "OK")
		p.sees("CLIENT TRACKING ON", "OK")
		p.sees("GET a", "1")
		p.sees("MGET {a}1 {a}2", "[(nil) (nil)]")
		p.sees("GET b", "(nil)")
		q.sees("SET a 2", "OK")
		p.want("[invalidate [a]]")
		q.sees("SET a 3", "OK")
		q.sees("SET {a}2 3", "OK")
		p.want("[invalidate [{a}2]]")
		p.sees("MULTI", "OK")
		p.sees("GET a", "QUEUED")
		p.sees("EXEC", "[3]")
		q.sees("DEL a", "1")
		p.want("[invalidate [a]]")
		p.sees("GET a", "(nil)")
		q.sees("FLUSHALL", "OK")
		p.want("[invalidate (nil)]")
		p.sees("GET a", "(nil)")
		p.sees("SET a 1", "[invalidate [a]]", "OK")
		p.sees("GET a", "1")
		p.sees("CLIENT TRACKING OFF", "OK")
		q.sees("SET a 2", "OK")
		p.sees("PING", "PONG")
	})
}

func TestTrackingModes(t *testing.T) {
	tracks(t, func(t *testing.T, w *world, table *tracking.Table) {
		p, q := w.dial(t), w.dial(t)
		p.send("HELLO", "3")
		p.get()

		p.sees("CLIENT TRACKING ON OPTIN", "OK")
		p.sees("GET a", "(nil)")
		p.sees("CLIENT CACHING YES", "OK")
		p.sees("MULTI", "OK")
		p.sees("GET b", "QUEUED")
		p.sees("EXEC", "[(nil)]")
		p.sees("GET c", "(nil)")
		p.sees("MULTI", "OK")
		p.sees("CLIENT CACHING YES", "QUEUED")
		p.sees("GET d", "QUEUED")
		p.sees("EXEC", "[OK (nil)]")
		q.sees("SET a 1", "OK")
		q.sees("SET c 1", "OK")
		q.sees("SET d 1", "OK")
		p.want("[invalidate [d]]")
		q.sees("SET b 1", "OK")
		p.want("[invalidate [b]]")
		p.sees("CLIENT TRACKING OFF", "OK")

		p.sees("CLIENT TRACKING ON OPTOUT NOLOOP", "OK")
		p.sees("CLIENT CACHING NO", "OK")
		p.sees("GET a", "1")
		p.sees("GET b", "1")
		p.sees("SET b 2", "OK")
		q.sees("SET a 2", "OK")
		q.sees("SET b 3", "OK")
		p.want("[invalidate [b]]")
		p.sees("CLIENT TRACKINGINFO", "[flags [on optout noloop] redirect 0 prefixes []]")
		p.sees("CLIENT TRACKING OFF", "OK")

		p.sees("CLIENT TRACKING ON BCAST PREFIX x: PREFIX y: NOLOOP", "OK")
		q.sees("SET a 1", "OK")
		p.sees("SET x:1 1", "OK")
		q.sees("SET x:2 1", "OK")
		p.want("[invalidate [x:2]]")
		q.sees("SET y:2 1", "OK")
		p.want("[invalidate [y:2]]")
		p.sees("CLIENT TRACKING OFF", "OK")

		table.MaxKeys.Store(1)
		defer table.MaxKeys.Store(tracking.DefaultMaxKeys)
		p.sees("CLIENT TRACKING ON", "OK")
		p.sees("GET a", "1")
		p.send("GET", "b")
		if a, b := p.get(), p.get(); a+b != "[invalidate [a]]3" && a+b != "3[invalidate [b]]" && a+b != "[invalidate [b]]3" {
			t.Errorf("%s %s beyond the limit", a, b)
		}
	})
}

// A transaction may end the tracking for which its reads were noted.
func TestTrackingEndsInATransaction(t *testing.T) {
	tracks(t, func(t *testing.T, w *world, _ *tracking.Table) {
		p := w.dial(t)
		p.send("HELLO", "3")
		p.get()
		p.sees("CLIENT TRACKING ON", "OK")
		p.sees("MULTI", "OK")
		p.sees("GET a", "QUEUED")
		p.sees("CLIENT TRACKING OFF", "QUEUED")
		p.sees("EXEC", "[(nil) OK]")
		p.sees("PING", "PONG")
	})
}

// A client is told of a bounded number of prefixes.
func TestTrackedPrefixes(t *testing.T) {
	tracks(t, func(t *testing.T, w *world, _ *tracking.Table) {
		p := w.dial(t)
		p.send("HELLO", "3")
		p.get()
		on := func(from, to int) string {
			args := []string{"CLIENT", "TRACKING", "ON", "BCAST"}
			for i := from; i < to; i++ {
				args = append(args, "PREFIX", fmt.Sprintf("%05d", i))
			}
			return p.do(args...)
		}
		for _, c := range []struct {
			from, to int
			want     string
		}{{0, 1001, "ERR"}, {0, 600, "OK"}, {600, 1001, "ERR"}, {600, 1000, "OK"}} {
			if got := on(c.from, c.to); !strings.HasPrefix(got, c.want) {
				t.Errorf("%d to %d: %q", c.from, c.to, got)
			}
		}
	})
}

// A client of RESP2 has another connection told.
func TestTrackingRedirected(t *testing.T) {
	tracks(t, func(t *testing.T, w *world, _ *tracking.Table) {
		p, q, told := w.dial(t), w.dial(t), w.dial(t)
		told.send("CLIENT", "ID")
		id := told.get()
		told.sees("SUBSCRIBE __redis__:invalidate", "[subscribe __redis__:invalidate 1]")
		p.sees("CLIENT GETREDIR", "-1")
		p.sees("CLIENT TRACKING ON REDIRECT 9999", "ERR The client ID you want redirect to does not exist")
		p.sees("CLIENT TRACKING ON REDIRECT "+id, "OK")
		p.sees("CLIENT GETREDIR", id)
		p.sees("GET a", "(nil)")
		q.sees("SET a 1", "OK")
		told.want("[message __redis__:invalidate [a]]")
		p.sees("GET a", "1")
		q.sees("FLUSHALL", "OK")
		told.want("[message __redis__:invalidate (nil)]")
	})
}

// A key that changes between the look at it and the reply is told of behind the reply.
func TestInvalidationFollowsTheReply(t *testing.T) {
	tracks(t, func(t *testing.T, w *world, _ *tracking.Table) {
		const a, b = "{k0}", "{k1}" // of the two groups
		for _, mode := range []string{"CLIENT TRACKING ON", "CLIENT TRACKING ON BCAST PREFIX {k0}"} {
			p, q := w.dial(t), w.dial(t)
			p.send("HELLO", "3")
			p.get()
			p.sees(mode, "OK")
			q.sees("SET "+a+" old", "OK")
			if strings.Contains(mode, "BCAST") {
				p.want("[invalidate [" + a + "]]")
			}
			looked, held := w.groupOf(a).nextLook(), w.groupOf(b)
			held.hold()
			p.Write([]byte("GET " + a + "\r\nGET " + b + "\r\n"))
			select {
			case <-looked:
			case <-time.After(patience):
				t.Fatal("nobody has looked at the key")
			}
			q.sees("SET "+a+" new", "OK")
			held.release()
			line := p.get()
			for strings.HasPrefix(line, "[invalidate") {
				line = p.get() // there may be one before, which is of no use
			}
			if line != "old" {
				t.Fatalf("%q instead of what was read", line)
			}
			p.want("[invalidate [" + a + "]]")
			p.want("(nil)")
			p.Close()
		}
	})
}

// What was read while the node ceased to lead is not worth keeping: others hear of changes first.
func TestTrackingAfterLostLeadership(t *testing.T) {
	tracks(t, func(t *testing.T, w *world, _ *tracking.Table) {
		const a, b = "{k0}", "{k1}" // of the two groups
		p := w.dial(t)
		p.send("HELLO", "3")
		p.get()
		p.sees("CLIENT TRACKING ON", "OK")
		looked, held := w.groupOf(a).nextLook(), w.groupOf(b)
		held.hold()
		p.Write([]byte("GET " + a + "\r\nGET " + b + "\r\n"))
		select {
		case <-looked:
		case <-time.After(patience):
			t.Fatal("nobody has looked at the key")
		}
		w.node.unled.Store(true)
		held.release()
		for _, want := range []string{"(nil)", "[invalidate [" + a + "]]", "(nil)", "[invalidate [" + b + "]]"} {
			p.want(want)
		}
	})
}

// A node that was stopped has its clients forget what they keep before it says anything else.
func TestTrackingAfterAPause(t *testing.T) {
	tracks(t, func(t *testing.T, w *world, table *tracking.Table) {
		for _, command := range []string{"PING", "GET b"} {
			p := w.dial(t)
			p.send("HELLO", "3")
			p.get()
			p.sees("CLIENT TRACKING ON", "OK")
			p.sees("GET a", "(nil)")
			table.Heartbeat(time.Now())
			table.Heartbeat(time.Now().Add(-time.Minute)) // the last one before it
			p.sees(command, "[invalidate (nil)]")
			p.get()
			p.sees("CLIENT TRACKING OFF", "OK")
		}
	})
}

// Whatever a client has read, pipelined and while others write, is either what there is, or it
// has been told behind the reply that it is not.
func TestTrackingMissesNothing(t *testing.T) {
	tracks(t, func(t *testing.T, w *world, _ *tracking.Table) {
		for _, mode := range []string{"CLIENT TRACKING ON", "CLIENT TRACKING ON BCAST"} {
			const keys, writes = 4, 400
			p := w.dial(t)
			p.send("HELLO", "3")
			p.get()
			p.sees(mode, "OK")
			done := make(chan struct{})
			q := w.dial(t)
			go func() {
				defer close(done)
				for i := range writes {
					q.send("SET", fmt.Sprint("k", i%keys), fmt.Sprint(i))
					q.get()
				}
			}()
			cache := make(map[string]string)
			hear := func(line string) bool {
				key, invalid := strings.CutPrefix(line, "[invalidate [")
				if invalid {
					delete(cache, strings.TrimSuffix(key, "]]"))
				}
				return invalid
			}
			read := func() {
				for i := range keys {
					p.send("GET", fmt.Sprint("k", i))
				}
				for i := range keys {
					line := p.get()
					for hear(line) {
						line = p.get()
					}
					cache[fmt.Sprint("k", i)] = line
				}
			}
			for going := true; going; {
				select {
				case <-done:
					going = false
				default:
					read()
				}
			}
			p.send("PING") // what was said before has come then
			for line := p.get(); hear(line); {
				line = p.get()
			}
			for key, value := range cache {
				q.send("GET", key)
				if is := q.get(); is != value {
					t.Errorf("%s: the client keeps %s of %s, which is %s", mode, value, key, is)
				}
			}
			p.Close()
		}
	})
}
