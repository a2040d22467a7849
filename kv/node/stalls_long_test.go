//go:build long

package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/platform/nettest"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/shard"
)

// These tests show that one transaction across groups cannot hold up the others, or unrelated keys.

// beforePrepare calls fn before each prepare step, with its number from 1 on. The result ends that.
func (s *sharded) beforePrepare(fn func(step int)) (end func()) {
	steps := 0
	s.onPhase.Store(new(func(_ string, p txn.Phase) {
		if p == txn.BeforePrepare {
			steps++
			fn(steps)
		}
	}))
	return func() { s.onPhase.Store(nil) }
}

// underLocks sends a command whose first run conflicts with a write of key, and calls fn before the second is prepared.
func (s *sharded) underLocks(c client, line, key string, fn func()) string {
	other := s.dial(s.list[1])
	defer s.beforePrepare(func(step int) {
		if step == 1 {
			other.do("INCR " + key)
		} else if step == 2 {
			fn()
		}
	})()
	return c.do(line)
}

// jobOf returns a job that executes a command, and then takes some time.
func jobOf(line string, takes time.Duration) txn.Job {
	var args [][]byte
	for _, word := range words(line) {
		args = append(args, []byte(word))
	}
	return func(on *txn.Workspace) (kv.Reply, error) {
		defer time.Sleep(takes)
		return on.Execute(command.Parse(args))
	}
}

func (s *sharded) coordinate(job txn.Job) kv.Reply {
	all := s.coordinator().WritePipeline(txn.Request{Jobs: []txn.Job{job}})
	if all.Kind == kv.Error {
		return all
	}
	return all.Elems[0]
}

func withCopies(t *testing.T, test func(*testing.T, *sharded)) {
	for _, copies := range []int{1, 3} {
		t.Run(fmt.Sprint(copies, " copies"), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) { test(t, newSharded(t, copies)) })
		})
	}
}

func TestExpiryUnderLocks(t *testing.T) {
	withCopies(t, func(t *testing.T, s *sharded) {
		testExpiringKeysConflictOnce(t, s)
		testWritesOfKeysThatExpireUnderLocks(t, s)
	})
}

// Some key expires during each run.
func testExpiringKeysConflictOnce(t *testing.T, s *sharded) {
	c, stats := s.dial(s.list[0]), &s.coordinator().Stats
	var keys, sets []string
	for i := range 150 {
		keys, sets = append(keys, fmt.Sprint("cache", i)), append(sets, fmt.Sprintf("SET cache%d v PX %d", i, 10+10*i))
	}
	c.pipeline(sets...)
	for _, name := range []string{"MGET", "EXISTS", "DEL"} {
		conflicts, commits := stats.Conflicts.Load(), stats.Commits.Load()
		r := s.coordinate(jobOf(name+" "+strings.Join(keys, " "), 30*time.Millisecond))
		conflicts, commits = stats.Conflicts.Load()-conflicts, stats.Commits.Load()-commits
		if r.Kind == kv.Error || conflicts != 1 || (commits == 1) != (name == "DEL") {
			t.Errorf("%s: %.80s after %d conflicts and %d commits", name, showReply(r), conflicts, commits)
		}
	}
	c.want("DBSIZE", ":0")
}

// A key expires between the run under locks and its prepare step. The outcome is that of a script just before the deadline.
func testWritesOfKeysThatExpireUnderLocks(t *testing.T, s *sharded) {
	c, stats := s.dial(s.list[0]), &s.coordinator().Stats
	large := "RPUSH b" + strings.Repeat(" 123456789", 2000)
	for _, test := range []struct {
		setup, script, reply, read, want string
		conflicts                        uint64
	}{
		{"SET b 5", "return r('incr', 'b')", ":6", "EXISTS b", ":0", 1},
		{"SET b 5", "return r('persist', 'b')", ":1", "GET b", "$1 5", 1},
		{"RPUSH b x", "return r('rpush', 'b', 'y')", ":2", "EXISTS b", ":0", 1},
		{"RPUSH b x", "r('rpush', 'b', 'y') r('lpush', 'b', 'w') return r('expire', 'b', 9)", ":1", "LRANGE b 0 -1", "*3 $1 w $1 x $1 y", 1},
		{"RPUSH b x y", "return r('lmove', 'b', '{b}to', 'left', 'left')", "$1 x", "LPOP {b}to", "$1 x", 1},
		{"SADD b x", "return r('sunionstore', '{b}to', 'b')", ":1", "SPOP {b}to", "$1 x", 1},
		{large, "return r('lindex', 'b', 1000)", "$9 123456789", "EXISTS b", ":0", 1},
		{large, "return r('rpush', 'b', 'y')", ":1", "LLEN b", ":1", 2}, // too large to be logged whole
	} {
		c.pipeline("DEL b", test.setup, "PEXPIRE b 200")
		before := stats.Conflicts.Load()
		line := "EVAL|local r = redis.call r('incr', 'a') " + test.script + "|2|a|b"
		reply := s.underLocks(c, line, "a", func() { time.Sleep(300 * time.Millisecond) })
		got, conflicts := c.do(test.read), stats.Conflicts.Load()-before
		if reply != test.reply || got != test.want || conflicts != test.conflicts {
			t.Errorf("%s: %q after %d conflicts, and then %s answers %q", test.script, reply, conflicts, test.read, got)
		}
	}
}

// Each run uses a new key, which another client then changes.
func TestTimeUnderLocksIsBounded(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		other := s.dial(s.list[1])
		runs, start := 0, time.Now()
		conflict := func(on *txn.Workspace, takes time.Duration) (kv.Reply, error) {
			runs++
			r, err := jobOf(fmt.Sprint("INCR key", runs), takes)(on)
			if got := other.do(fmt.Sprint("INCR key", runs)); got[0] != ':' {
				t.Errorf("a key that no earlier run has used: %s", got)
			}
			return r, err
		}
		r := s.coordinate(func(on *txn.Workspace) (kv.Reply, error) { return conflict(on, 900*time.Millisecond) })
		if took := time.Since(start); showReply(r) != "-"+string(txn.ErrTooManyConflicts) || took > 4*time.Second {
			t.Errorf("a slow job: %s after %v", showReply(r), took)
		}

		// A job that has been quick gets its slots after one conflict, and whole groups after two, but not for long.
		for conflicts, limit := range map[int]time.Duration{1: 2500 * time.Millisecond, 2: 1500 * time.Millisecond} {
			runs, start = 0, time.Now()
			r = s.coordinate(func(on *txn.Workspace) (kv.Reply, error) {
				if runs < conflicts {
					return conflict(on, 0)
				}
				ctx, cancel := on.Context(t.Context())
				defer cancel()
				timing.Pause(ctx, time.Minute)
				return kv.Reply{}, context.Cause(ctx)
			})
			if took := time.Since(start); showReply(r) != "-"+string(txn.ErrTooManyConflicts) || took > limit {
				t.Errorf("a job that becomes endless after %d conflicts: %s after %v", conflicts, showReply(r), took)
			}
		}
	})
}

// A spinning script would stop virtual time. One node holds no elections, so it does not depend on the speed of the machine.
func TestKilledScriptDoesNotRunAgain(t *testing.T) {
	t.Parallel()
	s := &sharded{nodes: newNodes(t)}
	s.edit = func(config *Config) {
		config.Standalone, config.Groups, config.InitialNodes = fmt.Sprint("127.0.0.1:", nettest.Memory.FreePorts(1)), 3, 1
	}
	n := s.open(1, t.TempDir())
	s.list = []*Node{n}
	s.settle()
	c, monitor, other := s.dial(n), s.dial(n), s.dial(n)
	monitor.want("MONITOR", "+OK")
	starts := func(until string) (count int) {
		for {
			line, err := monitor.Receive()
			if err != nil {
				t.Fatal(err)
			}
			if count += strings.Count(string(line.Str), "lua]"); strings.Contains(string(line.Str), until) {
				return count
			}
		}
	}
	for _, eval := range []string{"EVAL", "EVAL_RO"} {
		var script sync.WaitGroup
		var reply string
		script.Go(func() { reply = c.do(eval + "|redis.call('get', KEYS[1]) while true do end|2|a|b") })
		starts("lua]")
		other.do("INCR a")
		other.do("SCRIPT KILL") // on a slow machine the script may time out first
		script.Wait()
		other.do("ECHO finished")
		if again := starts("finished"); again > 0 || !strings.Contains(reply, "killed") && !strings.Contains(reply, "longer than") {
			t.Errorf("%s has started %d more times, and answers %q", eval, again, reply)
		}
	}
}

// The transaction of a pipeline fails as a whole, after one of its scripts has timed out at the coordinator.
func TestTimedOutScriptOfAPipelineDoesNotRunAgain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 1)
		n := s.list[0]
		if n == s.leaderOf(shard.Controller) {
			n = s.list[1]
		}
		s.inject("full %s", s.leaderOf(s.groupOf("a")).ID())
		time.Sleep(2 * time.Second) // the node measures its disk
		s.inject("delay 4ms")       // so time passes in the script
		start := time.Now()
		got := s.dial(n).pipeline("MSET a 1 b 1", "EVAL|while true do redis.call('dbsize') end|2|a|b", "MSET b 1 c 1")
		if took := time.Since(start); took > 8*time.Second || got[0][0] != '-' || !strings.Contains(got[1], "longer than") || got[2] != "+OK" {
			t.Errorf("%q after %v", got, took)
		}
	})
}

// The step's own timeout ends before the coordinator's, which grows with the time of the batch.
func TestStalledGroupIsNoticedByASlowBatch(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		defer s.inject("hold entries group %d", s.groupOf("c"))()
		s.coordinate(jobOf("MSET a 1 c 1", 2*time.Second))
		for _, line := range []string{"MSET a 1 c 1", "DBSIZE"} {
			start, job := time.Now(), jobOf(line, 0)
			if args := [][]byte{[]byte(line)}; line == "DBSIZE" {
				job = func(on *txn.Workspace) (kv.Reply, error) {
					return on.ExecuteOnKeyspace(0, command.Lookup(args[0]), args)
				}
			}
			if r := s.coordinate(job); r.Kind != kv.Error || time.Since(start) > 100*time.Millisecond {
				t.Errorf("%s: %s after %v", line, showReply(r), time.Since(start))
			}
		}
	})
}

func TestScriptDoesNotWaitForItsOwnLocks(t *testing.T) {
	withCopies(t, func(t *testing.T, s *sharded) {
		c, start := s.dial(s.list[0]), time.Now()
		c.want("CONFIG SET maxmemory-policy allkeys-lfu", "+OK")
		for _, n := range s.list { // OBJECT FREQ needs a limit
			if err := n.Reload(Reloadable{MaxMemory: 1 << 30}); err != nil {
				t.Fatal(err)
			}
		}
		c.want("SET a 1", "+OK")
		calls := map[string]string{"'memory', 'usage'": c.do("MEMORY USAGE a"), "'object', 'encoding'": "$3 int", "'object', 'freq'": ":"}
		for call, want := range calls {
			got := s.underLocks(c, "EVAL|redis.call('incr', 'b') return redis.call("+call+", 'a')|2|a|b", "a", func() {})
			if !strings.HasPrefix(got, want) || time.Since(start) > time.Second {
				t.Errorf("%s: %q after %v, want %q", call, got, time.Since(start), want)
			}
		}

		// Memory fills up before the second run, whose locks cover the only key that is worth evicting.
		c.want("SETRANGE {a}filler 1999999 x", ":2000000")
		c.want("MSET a old b 0", "+OK")
		other := s.dial(s.list[1])
		s.beforePrepare(func(int) {
			s.onPhase.Store(nil)
			other.do("SET a new")
			time.Sleep(time.Second) // all replicas have the write
			for _, n := range s.list {
				if err := n.Reload(Reloadable{MaxMemory: 1 << 20}); err != nil {
					t.Error(err)
				}
			}
		})
		c.want("EVAL|return redis.call(redis.call('get', 'a') == 'old' and 'del' or 'incr', 'b')|2|a|b", ":1")
	})
}

func TestStalledGroupDelaysNoOthers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		healthy, stalled := s.dial(s.list[0]), s.dial(s.list[1])
		for _, expiring := range []bool{false, true} { // a key that is due makes even the group's read index wait
			if expiring {
				stalled.want("SET {c}due 1 PX 10", "+OK")
			}
			heal := s.inject("hold entries group %d", s.groupOf("c"))
			time.Sleep(20 * time.Millisecond)
			end := time.Now().Add(map[bool]time.Duration{false: 15 * time.Second, true: 3 * time.Second}[expiring]) // 15 s outlast a probe
			var clients sync.WaitGroup
			clients.Go(func() {
				for start := time.Now(); start.Before(end); start = time.Now() {
					if got := stalled.do("MSET {a}other 1 c 1"); !strings.HasPrefix(got, "-CLUSTERDOWN") || time.Since(start) > 4*time.Second {
						t.Errorf("in the stalled group: %q after %v", got, time.Since(start))
					}
				}
			})
			for start := time.Now(); start.Before(end); start = time.Now() {
				if got := healthy.do("MSET a 1 b 1"); got != "+OK" || time.Since(start) > time.Second {
					t.Errorf("in healthy groups: %q after %v", got, time.Since(start))
				}
				time.Sleep(300 * time.Millisecond)
			}
			clients.Wait()
			heal()
			stalled.want("MGET {a}other c", "*2 $-1 $-1")
			s.settle()
			time.Sleep(11 * time.Second) // the coordinator forgets that the group was slow
		}

		// A group that is only slow still commits.
		var healing sync.WaitGroup
		s.beforePrepare(func(int) {
			heal := s.inject("hold entries group %d", s.groupOf("c"))
			healing.Go(func() { time.Sleep(700 * time.Millisecond); heal() })
		})
		stalled.want("MSET a 2 c 2", "+OK")
		healing.Wait()
	})
}

func TestPipelineOnStalledGroupFailsQuickly(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		defer s.inject("hold entries group %d", s.groupOf("c"))()
		start := time.Now()
		got := s.dial(s.list[0]).pipeline(append(slices.Repeat([]string{"MSET a 1 c 1"}, 20), "MSET a 1 b 1")...)
		if took := time.Since(start); took > 5*time.Second || !strings.HasPrefix(got[19], "-CLUSTERDOWN") || got[20] != "+OK" {
			t.Errorf("%q after %v", got, took)
		}
	})
}

func TestPipelineOnUnreachableGroupFailsQuickly(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 1)
		s.lead("n1", shard.Controller)
		s.stop(s.leaderOf(s.groupOf("a")))
		time.Sleep(5 * time.Second)
		start := time.Now()
		got := s.dial(s.list[0]).pipeline(slices.Repeat([]string{"EVAL|return redis.call('incr', 'a')|1|a"}, 5)...)
		if took := time.Since(start); took > 7*time.Second || !strings.HasPrefix(got[4], "-CLUSTERDOWN") {
			t.Errorf("%q after %v", got, took)
		}
	})
}

func TestJobOfOneGroupLeavesASharedTransaction(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 1)
		n, local, remote := s.leaderOf(shard.Controller), "", ""
		for _, key := range []string{"a", "b", "c"} {
			if s.leaderOf(s.groupOf(key)) == n {
				local = key
			} else {
				remote = key
			}
		}
		c, filler := s.dial(n), strings.Repeat(" "+strings.Repeat("v", 100), 2000)
		s.inject("delay 2ms") // each call to another node takes time
		for _, test := range []struct{ line, beside, reply, length string }{
			{"LPOS K x RANK 2", "TYPE", ":2001", ":2002"},
			{"LREM K 0 x", "INCR", ":2", ":2000"},
			{"EVAL|redis.call('lpush', KEYS[1], 'x') return redis.call('lrem', KEYS[1], 0, 'x')|1|K", "INCR", ":3", ":2000"},
			{"EVAL|for i = 1, 500 do redis.call('get', '{' .. KEYS[1] .. '}' .. i) end return redis.call('lpop', KEYS[1])|1|K",
				"INCR", "$1 x", ":2001"},
		} {
			c.pipeline("DEL "+remote, "RPUSH "+remote+" x"+filler+" x")
			start, near, far := time.Now(), test.beside+" "+local, test.beside+" {"+remote+"}n"
			line := strings.NewReplacer(" K ", " "+remote+" ", "|K", "|"+remote).Replace(test.line)
			got := c.pipeline(near, line, near, far, near, "LLEN "+remote)
			if took := time.Since(start); got[1] != test.reply || got[5] != test.length || took > 400*time.Millisecond {
				t.Errorf("%s: %q after %v", line, got, took)
			}
		}
		c.want("GET "+local, "$1 9")

		// Jobs on small keys stay, and share their calls to the other node.
		var lines []string
		for i := range 50 {
			lines = append(lines, fmt.Sprintf("MSET %s 1 {%s}%d 1", local, remote, i))
		}
		before := s.coordinator().Stats.Commits.Load()
		c.pipeline(lines...)
		if commits := s.coordinator().Stats.Commits.Load() - before; commits > 2 {
			t.Errorf("50 commands have taken %d transactions", commits)
		}
	})
}
