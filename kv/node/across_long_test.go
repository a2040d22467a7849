//go:build long

package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/shard"
)

// These tests show that keys in several groups give the same results as in one, at a similar cost.

func TestKeysExpireByTheTimeOfTheirGroup(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 1)
		c := s.dial(s.list[0])
		s.inject("clock %s +40s", s.leaderOf(s.groupOf("b")).ID())
		time.Sleep(4 * time.Second)
		c.want("SET a mine EX 30", "+OK")
		c.pipeline("HSET {a}hash f 1 g 2", "HEXPIRE {a}hash 30 FIELDS 1 f")
		before := s.entries()
		if c.want("MGET a b", "*2 $4 mine $-1"); s.entries() != before {
			t.Errorf("a read has made %d entries", s.entries()-before)
		}
		c.want("EVAL|local r = redis.call r('set', 'b', 1, 'ex', 20) r('set', '{a}new', 1, 'ex', 20) "+
			"return {r('ttl', 'a'), r('hincrby', '{a}hash', 'f', 1), r('exists', 'a', 'b', '{a}new')}|2|a|b", "*3 :30 :2 :3")
		c.want("MSETEX 2 {a}both 1 {b}both 1 EX 10", ":1")
		if got := c.pipeline("TTL a", "TTL b", "TTL {a}new", "TTL {b}both"); !slices.Equal(got, []string{":30", ":20", ":20", ":10"}) {
			t.Errorf("the times to live are %q", got)
		}

		// The deadline of a has passed in the group of b.
		got := c.pipeline("SET a 41 EX 30", "MULTI", "RENAME a b", "INCR b", "EXEC", "GET b")
		if !slices.Equal(got[4:], []string{"*2 +OK :1", "$1 1"}) {
			t.Errorf("a key that has expired by its RENAME: %q", got)
		}
	})
}

// While other keys are due, a group's clock in the workspace is behind its time.
func TestExpireAtOnceAcrossGroups(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c := s.dial(s.leaderOf(shard.Controller))
		c.pipeline("RPUSH a old", "RPUSH b old", "RPUSH c old")
		c.do("EVAL|for i = 1, 600 do redis.call('set', '{' .. KEYS[i % 3 + 1] .. '}' .. i, 1, 'px', math.ceil(i / 3)) end|3|a|b|c")
		s.inject("delay 3ms")
		c.want("EVAL|local n = 0 for _, k in ipairs(KEYS) do redis.call('expire', k, 0) "+
			"n = n + redis.call('rpush', k, 'x') end return n|3|a|b|c", ":3")
		c.want("EXISTS a b c", ":3")
	})
}

// The first answer of a group says that a slot has moved, and has no time.
func TestTimeOfAGroupAfterAMovedSlot(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		n, stays := s.leaderOf(shard.Controller), s.keyBeside("a")
		var move sync.Once
		s.coordinate(func(on *txn.Workspace) (kv.Reply, error) {
			move.Do(func() {
				slot := shard.Slot([]byte("a"))
				if _, err := n.orders.MoveSlots(t.Context(), []shard.Range{{slot, slot}}, s.groupOf("b"), "a test"); err != nil {
					t.Error(err)
				}
				time.Sleep(2 * time.Second)
				if _, err := jobOf("GET a", 0)(on); err == nil {
					t.Error("the slot has not moved")
				}
			})
			return jobOf("SET "+stays+" 1 EX 100", 0)(on)
		})
		s.dial(n).want("TTL "+stays, ":100")
	})
}

// inOneBatch has the coordinator find commands of different clients together, in their order, and returns their replies.
func (s *sharded) inOneBatch(lines ...string) []string {
	n, replies := s.leaderOf(shard.Controller), make([]string, len(lines))
	if err := n.PauseTransactions(s.t.Context(), time.Second); err != nil {
		s.t.Fatal(err)
	}
	var clients sync.WaitGroup
	for i, line := range lines {
		c := s.dial(n)
		clients.Go(func() { replies[i] = c.do(line) })
		time.Sleep(10 * time.Millisecond)
	}
	clients.Wait()
	return replies
}

func TestWatchShowsEachWriteOfABatch(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c, watch := s.dial(s.list[0]), s.dial(s.list[1])
		watch.do("RAFTKV.WATCH a")
		watch.do("RAFTKV.CHANGES") // it says that the watch has begun
		s.inOneBatch("MSET a 1 b 1", "MSET a 2 b 1")
		s.inOneBatch(slices.Repeat([]string{"EVAL|redis.call('incr', 'a') redis.call('incr', 'b')|2|a|b"}, 2)...)
		c.pipeline("MULTI", "INCR a", "INCR a", "INCR b", "EXEC", "SET a end")
		var seen []string
		for !slices.Contains(seen, "end") {
			changes, err := watch.Do("RAFTKV.CHANGES")
			if err != nil || changes.Kind == kv.Error {
				t.Fatal(changes, err)
			}
			for _, change := range changes.Elems {
				seen = append(seen, string(change.Elems[2].Str))
			}
		}
		if want := strings.Fields("1 2 3 4 5 6 end"); !slices.Equal(seen, want) {
			t.Errorf("the watch shows %q, want %q", seen, want)
		}
	})
}

// Writers make a read of versions conflict, so that it goes to the coordinator. There it follows a write of its key.
func TestVersionsAreReadAtTheCoordinator(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 1)
		n := s.leaderOf(shard.Controller)
		local, remote := "a", "b"
		for _, key := range []string{"a", "b", "c"} {
			if s.leaderOf(s.groupOf(key)) == n {
				local = key
			} else {
				remote = key
			}
		}
		reader, writer, across := s.dial(n), s.dial(n), s.dial(n)
		s.inject("delay %s 5ms", s.leaderOf(s.groupOf(remote)).ID())
		if err := n.PauseTransactions(t.Context(), time.Second); err != nil {
			t.Fatal(err)
		}
		var clients sync.WaitGroup
		clients.Go(func() { across.do("MSET " + local + " last " + remote + " last") })
		clients.Go(func() {
			for range 200 {
				writer.do("INCR " + local)
				time.Sleep(2 * time.Millisecond)
			}
		})
		got := reader.pipeline("MULTI", "RAFTKV.VERSION "+local, "RAFTKV.VERSION "+remote, "EXEC")[3]
		clients.Wait()
		if want := "*2 " + reader.do("RAFTKV.VERSION "+local) + " " + reader.do("RAFTKV.VERSION "+remote); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// The values of each group are above the limit for copies, so a job succeeds only if it copies few of them.
func TestCopiesOfValuesAreBounded(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 1)
		n := s.leaderOf(shard.Controller)
		c, local, remote := s.dial(n), "", ""
		for _, tag := range []string{"a", "b", "c"} {
			keys := fmt.Sprintf(" {%s}1 {%[1]s}2 {%[1]s}3", tag)
			for key := range strings.FieldsSeq(keys) {
				c.want("SETRANGE "+key+" 99999 x", ":100000")
			}
			if s.leaderOf(s.groupOf(tag)) == n {
				local = keys
			} else {
				remote = keys
			}
		}
		runner := txn.NewRunner(t.Context(), txn.Options{
			Cluster: n.routes, Sizes: limits.Sizes{MaxValue: 1 << 20},
			Limits: func() execute.Usage { return execute.Usage{Data: 250_000, Reply: 250_000} },
		})
		read := func(line string, takes time.Duration) string {
			return showReply(runner.ReadAcross(nil, jobOf(line, takes)))
		}
		for line, want := range map[string]string{"EXISTS" + local + remote: ":6", "MGET" + local: "*3", "MGET" + remote: "-OOM"} {
			if got := read(line, 0); !strings.HasPrefix(got, want) {
				t.Errorf("%s: got %.50q, want %q", line, got, want)
			}
		}

		left := runner.ReadAcross(nil, func(on *txn.Workspace) (kv.Reply, error) {
			on.MarkOneGroup()
			return jobOf("MGET"+remote, 0)(on)
		})
		if !routing.IsUndelivered(&left) {
			t.Errorf("a job of one group does not leave the transaction: %.50q", showReply(left))
		}

		// Concurrent reads share the limit. The one that is refused would go to the coordinator.
		two := "MGET " + strings.Join(strings.Fields(remote)[:2], " ")
		var first sync.WaitGroup
		first.Go(func() { read(two, time.Second) })
		time.Sleep(100 * time.Millisecond)
		if got := read(two, 0); got != "-"+string(txn.ErrTooManyConflicts) {
			t.Errorf("beside another read: %.50q", got)
		}
		if first.Wait(); !strings.HasPrefix(read(two, 0), "*2") {
			t.Error("a read has kept its share of the limit")
		}

		// A value that was omitted is fetched when a command needs it, also after a rollback.
		key := strings.Fields(remote)[0]
		got := c.pipeline("MULTI", "EXISTS"+local+remote, "EVAL|redis.call('del', KEYS[1]) error('undone')|1|"+key, "APPEND "+key+" y", "EXEC")
		if !strings.HasSuffix(got[4], " :100001") {
			t.Errorf("got %q", got[4])
		}
		c.want("DEL"+local+remote, ":6")
	})
}

// A job that fails because of its group runs again before the jobs behind it, and each publishes its message once.
func TestPipelinedJobsKeepTheirOrder(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		for _, n := range s.list {
			c, subscriber := s.dial(n), s.dial(n)
			subscriber.do("SUBSCRIBE " + n.ID())
			c.do("DEL a")
			heal := s.inject("discard all group %d", s.groupOf("c"))
			time.Sleep(time.Second)
			var lines, want []string
			for i, key := range []string{"b", "b", "c", "b", "b"} {
				lines = append(lines, "EVAL|local n = redis.call('incr', 'a') redis.call('publish', ARGV[1], n) return n|2|a|"+key+"|"+n.ID())
				want = append(want, fmt.Sprint(":", i+1))
			}
			var healing sync.WaitGroup
			healing.Go(func() { time.Sleep(time.Second); heal() })
			got := c.pipeline(lines...)
			if healing.Wait(); !slices.Equal(got, want) {
				t.Fatalf("at %s: got %q, want %q", n.ID(), got, want)
			}
			var messages []string
			for len(messages) <= len(want) {
				if len(messages) == len(want) {
					c.do("PUBLISH " + n.ID() + " end")
				}
				message, err := subscriber.Receive()
				if err != nil {
					t.Fatal(err)
				}
				messages = append(messages, ":"+string(message.Elems[2].Str))
			}
			if !slices.Equal(messages, append(want, ":end")) {
				t.Errorf("at %s: the messages are %q", n.ID(), messages)
			}
		}
	})
}

// The request for a transaction is neither answered nor fenced off, so it could overwrite any later write of its connection.
func TestNoCommandPassesAnUnfencedTransaction(t *testing.T) {
	for _, next := range []string{"SET b 2", "EVAL|return redis.call('set', 'b', 2)|1|b", "FLUSHALL", "BLMOVE {b}from {b}to LEFT LEFT 1"} {
		t.Run(words(next)[0], func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) { testNoCommandPassesAnUnfencedTransaction(t, next) })
		})
	}
}

func testNoCommandPassesAnUnfencedTransaction(t *testing.T, next string) {
	s := newSharded(t, 3)
	s.lead("n1", shard.Controller)
	s.lead("n2", s.groupOf("b"))
	c, other := s.dial(s.list[1]), s.dial(s.list[1])
	other.pipeline("SET {b}kept 1", "RPUSH {b}from 1")
	s.beforePrepare(func(int) {
		s.onPhase.Store(nil)
		s.inject("cut n1 n2")
	})
	if err := c.SendAll([][]string{words("MSET a 1 b 1"), words(next)}); err != nil {
		t.Fatal(err)
	}
	if r, err := c.Receive(); err != nil || !kv.ReplyError(r.Str).Uncertain() {
		t.Fatalf("MSET: %s, %v", showReply(r), err)
	}
	if r, err := c.Receive(); err != nil || r.Kind != kv.Error { // it may have shared the transaction
		t.Errorf("%s: %s, %v", next, showReply(r), err)
	}
	c.wantPrefix(next, "-CLUSTERDOWN an earlier write")
	c.want("GET {b}kept", "$1 1")
	other.want("EXISTS {b}kept {b}from", ":2")
	if other.do("GET b") == "$1 2" {
		t.Errorf("%s has run", next)
	}
}

// The coordinator has never seen the scripts, so their texts travel with the request: once for many calls, and within a limit.
func TestRequestOfAPipelineHasEachScriptOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.lead("n1", shard.Controller)
		c, commits := s.dial(s.list[1]), &s.coordinator().Stats.Commits
		var calls []string
		for i := range 64 {
			text := fmt.Sprint("if ARGV[1] then return redis.call('incr', 'a') end --", i, strings.Repeat("x", 60<<10))
			c.want("EVAL|"+text+"|0", "$-1")
			calls = append(calls, "EVALSHA "+command.ScriptSHA(text)+" 2 a b go")
		}
		for transactions, lines := range map[uint64][]string{1: slices.Repeat(calls[:1], 64), 2: calls} {
			c.do("DEL a")
			before := commits.Load()
			if got := c.pipeline(lines...); got[63] != ":64" || commits.Load()-before != transactions {
				t.Errorf("%s after %d transactions, want %d", got[63], commits.Load()-before, transactions)
			}
		}
	})
}

func TestWatchAsksEachGroupOnce(t *testing.T) {
	withCopies(t, func(t *testing.T, s *sharded) {
		c, watch := s.dial(s.list[0]), "WATCH"
		for i := range 100 {
			watch += fmt.Sprint(" w", i)
		}
		s.inject("delay 5ms")
		start := time.Now()
		got := c.pipeline(watch, "MULTI", "SET w0 1", "EXEC")
		if took := time.Since(start); got[3] != "*1 +OK" || took > 300*time.Millisecond {
			t.Errorf("%q after %v", got, took)
		}
	})
}

func TestIdleBlockedClientsWriteNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 1)
		n, other := s.list[0], s.keyBeside("a")
		if n == s.leaderOf(s.groupOf("a")) {
			n = s.list[1]
		}
		c, jobs := s.dial(n), &s.coordinator().Stats.Jobs
		c.pipeline("XGROUP CREATE {a}x g $ MKSTREAM", "XGROUP CREATE {"+other+"}x g $ MKSTREAM")
		if got := c.do("BLMPOP 0 2 a b SIDEWAYS"); got != "-ERR syntax error" {
			t.Errorf("bad arguments: %q", got)
		}
		for _, test := range []struct{ pop, push, want string }{
			{"BRPOP b a 0", "RPUSH a job", "job"},
			{"BRPOP a " + other + " 0", "RPUSH " + other + " job", "job"},
			{"BZPOPMIN a " + other + " 0", "ZADD a 1 job", "job"},
			{"XREADGROUP GROUP g me BLOCK 0 STREAMS {a}x {" + other + "}x > >", "XADD {a}x * job 1", "job"},
		} {
			var worker sync.WaitGroup
			var got string
			worker.Go(func() { got = c.do(test.pop) })
			if strings.HasPrefix(test.pop, "X") { // it registers its consumer
				time.Sleep(500 * time.Millisecond)
			}
			time.Sleep(10 * time.Millisecond) // the resolve step of the last pop follows its reply
			before := s.entries() + jobs.Load()
			if time.Sleep(time.Second); s.entries()+jobs.Load() != before {
				t.Errorf("%s: %d entries and jobs of the coordinator", test.pop, s.entries()+jobs.Load()-before)
			}
			s.dial(n).do(test.push)
			if worker.Wait(); !strings.Contains(got, test.want) {
				t.Errorf("%s: %q", test.pop, got)
			}
		}
	})
}
