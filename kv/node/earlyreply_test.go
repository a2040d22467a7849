package node

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/replication/archive"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// These tests act between the reply to a transaction across groups and its resolve step.

const resolveDelay = 50 * time.Millisecond

// repliesEarly executes a command, and reports whether its reply has preceded the resolve step.
func (s *sharded) repliesEarly(c client, lines ...string) bool {
	s.t.Helper()
	time.Sleep(time.Second) // earlier transactions end
	s.delayResolve(resolveDelay)
	start := time.Now()
	for i, reply := range c.pipeline(lines...) {
		if strings.HasPrefix(reply, "-") {
			s.t.Fatalf("%.50s: %s", lines[i], reply)
		}
	}
	return time.Since(start) < resolveDelay
}

func (s *sharded) acknowledge(c client, lines ...string) {
	s.t.Helper()
	if !s.repliesEarly(c, lines...) {
		s.t.Fatalf("the reply to %q has waited for the resolve step", lines)
	}
}

func TestReadersSeeAcknowledgedTransactions(t *testing.T) {
	for name, copies := range map[string]int{"a copy on each node": 3, "one copy": 1} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) { testReadersSeeAcknowledgedTransaction(newSharded(t, copies)) })
		})
	}
}

func testReadersSeeAcknowledgedTransaction(s *sharded) {
	t, slot, leader := s.t, shard.Slot([]byte("a")), s.leaderOf(s.groupOf("a"))
	s.acknowledge(s.dial(s.list[0]), "MSET a 5 b 5 c 5")
	var readers sync.WaitGroup
	defer readers.Wait()
	read := func(c client, lines, want string) {
		readers.Go(func() {
			if got := strings.Join(c.pipeline(strings.Split(lines, ";")...), " "); !strings.Contains(got, want) {
				t.Errorf("%s: got %.200q, want %q", lines, got, want)
			}
		})
	}
	for _, n := range s.list {
		for lines, want := range map[string]string{
			"GET a": "5", "MGET a b": "5 $1 5", "GET a;GET b;GET c": "5 $1 5 $1 5", "TYPE b": "string", "TTL c": ":-1", "LCS a b": "5",
			"DBSIZE": ":3", "KEYS *": "*3", "RANDOMKEY": "$1", "INFO keyspace": "keys=3", "SCAN 0 COUNT 1000": "*3",
			"OBJECT ENCODING a": "int", "MEMORY USAGE b": ":", "SETNX c 1": ":0", "MSETNX a 1 b 1": ":0", "BLPOP a 0.001": "WRONGTYPE",
			"XREAD BLOCK 1 STREAMS b 0": "WRONGTYPE", "WATCH a b;MULTI;GET a;EXEC": "*1 $1 5", "MULTI;DBSIZE;EXEC": "*1 :3",
			"EVAL_RO|return redis.call('dbsize')|0": ":3", "EVAL|return redis.call('get', 'b')|1|b": "5",
			"EVAL|return redis.call('info', 'keyspace')|0": "keys=3",
		} {
			read(s.dial(n), lines, want)
		}
		readers.Go(func() {
			if status, value := requestKey(t.Context(), n, http.MethodGet, ""); value != "5" {
				t.Errorf("HTTP at %s: %d %q", n.ID(), status, value)
			}
		})
	}
	for line, want := range map[string]string{
		fmt.Sprint("CLUSTER COUNTKEYSINSLOT ", slot):                ":1",
		fmt.Sprintf("CLUSTER GETKEYSINSLOT %d 9", slot):             "*1",
		fmt.Sprintf("CLUSTER SLOT-STATS SLOTSRANGE %d %[1]d", slot): "key-count :1",
		"INFO keyspace": "db0:keys=",
	} {
		read(s.dialRedisPort(leader), line, want)
	}
	readers.Go(func() {
		var history bytes.Buffer
		write, err := leader.History(t.Context(), s.groupOf("a"), archive.Moment{Slot: &slot})
		if err == nil {
			err = write(&history)
		}
		if last := bytes.LastIndex(history.Bytes(), []byte("RAFTKV.PREPARE")); err != nil ||
			bytes.LastIndex(history.Bytes(), []byte("RAFTKV.RESOLVE")) < last {
			t.Errorf("the history of the slot lacks the resolve step: %v", err)
		}
	})
}

func TestInfoDoesNotWaitForLocksThatStay(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 1)
		time.Sleep(time.Second)
		s.dial(s.list[0]).pipeline("SET {a}old 1", "SET {b}old 1", "SET {c}old 1")
		defer s.delayResolve(5 * time.Second)()
		s.dial(s.list[0]).want("MSET a 1 b 1 c 1", "+OK")
		for _, limit := range []time.Duration{600 * time.Millisecond, 10 * time.Millisecond} {
			start := time.Now()
			if got := s.dial(s.list[0]).do("INFO keyspace"); !strings.Contains(got, "keys=3") || time.Since(start) > limit {
				t.Errorf("%s after %v", got, time.Since(start))
			}
		}
	})
}

func TestInvalidationPrecedesTheReplyAcrossGroups(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.spreadLeaders()
		for i, key := range []string{"a", "b"} { // at the coordinator, and at another leader
			for _, mode := range []string{"", " BCAST"} {
				time.Sleep(time.Second) // the last transaction ends
				cache := s.dial(s.list[i])
				cache.do("HELLO 3")
				cache.want("CLIENT TRACKING ON"+mode, "+OK")
				cache.do("GET " + key)
				s.acknowledge(s.dial(s.list[2]), "MSET a 1 b 1")
				if got := cache.do("PING"); !strings.Contains(got, "invalidate") {
					t.Errorf("%s is still cached%s: %s", key, mode, got)
				}
				cache.Close()
			}
		}
	})
}

func TestBlockedClientPrecedesPopsAfterAPushAcrossGroups(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.spreadLeaders()
		s.fault("delay 1ms")
		for _, n := range s.list {
			for _, wait := range []string{"BLPOP a 3", "BLPOP a c 3"} {
				var waiting sync.WaitGroup
				c, waiter := s.dial(n), s.dial(n)
				waiting.Go(func() { waiter.wantPrefix(wait, "*2 $1 a $3 job") })
				s.acknowledge(c, "MULTI", "SADD b a", "LPUSH a job", "EXEC")
				if got := c.do("LPOP a"); got != "$-1" {
					t.Errorf("LPOP at %s has passed %s: %s", n.ID(), wait, got)
				}
				waiting.Wait()
			}
		}
	})
}

// The element stays in the state until the resolve step, but the next waiter must not send a pop for it.
func TestPopAcrossGroupsIsSentOnlyOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.spreadLeaders()
		s.delayResolve(resolveDelay)
		var waiting sync.WaitGroup
		defer waiting.Wait()
		for range 3 {
			c := s.dial(s.list[0])
			waiting.Go(func() { c.do("BLPOP a b 2") })
		}
		time.Sleep(time.Second)
		jobs := &s.coordinator().Stats.Jobs
		before := jobs.Load()
		s.dial(s.list[0]).want("LPUSH a job", ":1")
		time.Sleep(10 * resolveDelay)
		if n := jobs.Load() - before; n != 1 {
			t.Errorf("one element has caused %d pops", n)
		}
	})
}

func TestSomeRepliesWaitForTheResolveStep(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c := s.dial(s.list[0])
		for _, lines := range [][]string{
			{"FLUSHALL"},
			{"MULTI", "SET a 1", "FLUSHDB", "EXEC"},
			{"MSET b 1 a " + strings.Repeat("v", 2<<20)},
			{"MULTI", "SET b 1", "SETRANGE c 2000000 v", "SETRANGE {c}2 2000000 v", "EXEC"},
			{"DEL b {c}2"},
		} {
			if s.repliesEarly(c, lines...) {
				t.Errorf("%.30q has got its reply at the decision", lines)
			}
		}
		for _, n := range s.list {
			if err := n.Reload(Reloadable{MaxMemory: 3 << 20}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		c.want("DEL a c", ":2")
		time.Sleep(resolveDelay / 10) // followers learn what is committed
		c.want("SET b 2", "+OK")
	})
}

func TestDeleteAcrossGroupsMakesRoomAtAnotherNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 1)
		full, key, other := s.leaderOf(s.groupOf("a")), "a", "b"
		if full == s.leaderOf(shard.Controller) {
			full, key, other = s.leaderOf(s.groupOf("b")), "b", "a"
		}
		c := s.dial(full)
		c.pipeline("SETRANGE {"+key+"}stays 800000 v", "SETRANGE "+key+" 500000 v")
		if err := full.Reload(Reloadable{MaxMemory: 1 << 20}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		c.wantPrefix("SET "+key+" 1", "-OOM")
		s.delayResolve(resolveDelay)
		c.want("DEL "+key+" "+other, ":1")
		c.want("SET "+key+" 1", "+OK")
	})
}

// An estimate on the state behind the lock would let the transaction into the log, where it would run only in part.
func TestCostsIncludeAcknowledgedTransactions(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 3, 3, func(config *Config) { config.MaxMemory = 100 << 20 })
		c := s.dial(s.leaderOf(s.groupOf("a")))
		c.want("SETRANGE {a}large 7000000 v", ":7000001")
		s.acknowledge(c, "MULTI", "RENAME {a}large a", "SET b 1", "EXEC")
		lines := []string{"MULTI"}
		for i := range 24 {
			lines = append(lines, fmt.Sprint("COPY a {a}", i))
		}
		if got := c.pipeline(append(lines, "EXEC")...)[len(lines)]; !strings.HasPrefix(got, "-") {
			t.Errorf("got %.200s", got)
		}
		c.want("DBSIZE", ":2")
	})
}

// A node of release 1.5.0 shows the state behind a lock to some readers.
func TestReplyWaitsForTheResolveStepBelowItsLevel(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 3, 3, func(config *Config) { config.level = agreed.EarlyReplyLevel - 1 })
		c := s.dial(s.list[0])
		if s.repliesEarly(c, "MULTI", "SET a 1 EX 100", "SET b 1", "EXEC") {
			t.Error("the reply has left at the decision")
		}
		c.want("TTL a", ":100")
	})
}
