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
	"raftkv/kv/cluster/calls"
	"raftkv/kv/frontend/txn"
	"raftkv/shard"
	"raftkv/shard/controller"
)

// inject starts a fault, and returns the function that ends all faults.
func (s *sharded) inject(format string, args ...any) (heal func()) {
	s.t.Helper()
	if _, err := s.list[0].faults.Fault(s.t.Context(), fmt.Sprintf(format, args...), false); err != nil {
		s.t.Fatal(err)
	}
	return func() {
		if _, err := s.list[0].faults.Heal(s.t.Context(), ""); err != nil {
			s.t.Fatal(err)
		}
	}
}

func TestMalformedReadsOfOtherNodesAreRefused(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		n := newNodes(t).open(1, t.TempDir())
		for _, request := range []string{
			`"Node":{"Key":"AA=="}`,
			`"Node":{"Key":"//8AAAAAAAAAAAAAAAAAAAAA"}`,
			`"Query":{"Slots":[[0,65535]],"Search":["S0VZUw==","Kg=="]}`,
			`"Query":{"Slots":[[9,1]],"Search":["S0VZUw==","Kg=="]}`,
			`"Query":{"Slots":[[0,1]],"Search":["","Kg=="]}`,
			`"Query":{"Slots":[[0,1]],"Search":["S0VZUw=="]}`,
			`"Query":{"Database":16}`,
		} {
			if answer, err := n.serveCall(t.Context(), calls.ReadKeys, []byte(`{"Group":1,`+request+`}`)); err == nil {
				t.Errorf("%s: %s", request, answer)
			}
		}
	})
}

func TestCoordinatorReadsPastItsLaggingReplica(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		coordinator, group := s.leaderOf(shard.Controller), uint32(1)
		for s.leaderOf(group) == coordinator {
			group++
		}
		c := s.dial(s.leaderOf(group))
		defer s.inject("discard entries to %s group %d", coordinator.ID(), group)()
		start := time.Now()
		for i := range 10 {
			c.want("EVAL|redis.call('incr', 'a') redis.call('incr', 'b') return redis.call('incr', 'c')|3|a|b|c", fmt.Sprint(":", i+1))
		}
		if took := time.Since(start); took > time.Second {
			t.Errorf("ten transactions took %v", took)
		}
	})
}

func TestOnceAcrossGroups(t *testing.T) {
	for _, copies := range []int{1, 3} {
		t.Run(fmt.Sprint(copies, " copies"), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) { testOnceAcrossGroups(t, newSharded(t, copies)) })
		})
	}
}

func testOnceAcrossGroups(t *testing.T, s *sharded) {
	c := s.dial(s.list[0])
	c.want("RPUSH a 1 2 3 4", ":4")
	for seq, session := range []string{"a", "b", "c"} {
		line, want := fmt.Sprintf("RAFTKV.ONCE %s me %d LMOVE a b LEFT RIGHT", session, seq+5), fmt.Sprint("$1 ", seq+1)
		var tries sync.WaitGroup
		for _, n := range s.list {
			c := s.dial(n)
			tries.Go(func() {
				if got := c.do(line); got != want {
					t.Errorf("%s at %s: got %q, want %q", line, n.ID(), got, want)
				}
			})
		}
		tries.Wait()
		c.want(line, want)
	}
	c.want("LRANGE b 0 -1", "*3 $1 1 $1 2 $1 3")
	if got := c.do("RAFTKV.ONCE c me 1 DEL a b"); !strings.HasPrefix(got, "-SEQOUTDATED") {
		t.Errorf("an old sequence number: %q", got)
	}
	refused := c.do("RAFTKV.ONCE c me 8 INCR a")
	c.want("DEL a", ":1")
	if c.want("RAFTKV.ONCE c me 8 INCR a", refused); !strings.HasPrefix(refused, "-WRONGTYPE") {
		t.Errorf("INCR of a list: %q", refused)
	}
}

// While one group cannot commit, FLUSHALL empties no other.
func TestFlushAllIsAtomic(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		for i, slow := range []string{"a", "b", "c"} {
			writer, reader := s.dial(s.list[i]), s.dial(s.list[(i+1)%3])
			writer.want("MSET a 1 b 1 c 1 moved 1", "+OK")
			writer.want("MOVE moved 2", ":1")
			heal := s.inject("hold entries group %d", s.groupOf(slow))
			var clients sync.WaitGroup
			var flushed, seen string
			clients.Go(func() { flushed = writer.do("FLUSHALL") })
			time.Sleep(20 * time.Millisecond)
			clients.Go(func() { seen = reader.do("EXISTS a b c") })
			time.Sleep(20 * time.Millisecond)
			heal()
			if clients.Wait(); flushed != "+OK" || seen != ":0" && seen != ":3" {
				t.Errorf("the replies are %q to FLUSHALL and %q to EXISTS", flushed, seen)
			}
			reader.want("DBSIZE", ":0")
			reader.want("SELECT 2", "+OK")
			reader.want("DBSIZE", ":0")
		}
	})
}

// Deletions and a worker's moves go on at full memory, as they do within a group.
func TestDrainingAcrossGroupsAtFullMemory(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c := s.dial(s.list[0])
		c.want("RPUSH a 1 2 3 4", ":4")
		c.want("MSET {b}x 1 {c}x 1 {a}name 1", "+OK")
		c.want("SETRANGE {a}large 4999999 x", ":5000000")
		c.want("SETRANGE filler 1099999 x", ":1100000")
		for _, n := range s.list {
			s.dial(n).want("STRLEN filler", ":1100000")
			s.dial(n).want("STRLEN {a}large", ":5000000")
			if err := n.Reload(Reloadable{MaxMemory: 1 << 20}); err != nil {
				t.Fatal(err)
			}
		}
		got := c.pipeline("RAFTKV.ONCE c me 1 DEL {b}x {c}x", "LMOVE a b LEFT LEFT", "BLMOVE a b LEFT LEFT 1",
			"RAFTKV.ONCE c me 2 RPOPLPUSH a b", "MULTI", "LMOVE a b LEFT LEFT", "DEL c", "EXEC", "MSET {b}x 1 {c}x 1")
		want := []string{":2", "$1 1", "$1 2", "$1 4", "+OK", "+QUEUED", "+QUEUED", "*2 $1 3 :0", "-" + string(kv.ErrOutOfMemory)}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		c.want("RENAME {a}name {b}name", "+OK")
		c.want("RENAME {a}large {b}large", "-"+string(kv.ErrOutOfMemory)) // beyond the workers' reserve
	})
}

// A slot that moved during a long script would make it run again, perhaps after its job's lock has expired.
func TestBalancerWaitsForLongTransaction(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		n := s.leaderOf(shard.Controller)
		if _, err := n.orders.MoveSlots(t.Context(), n.routes.SlotsOf(2), 1, "a test"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // the slots' cooldown
		moved := func() bool { return len(n.cluster.Map().Migrations) > 0 || len(n.routes.SlotsOf(2)) > 0 }
		s.onPhase.Store(new(func(string, txn.Phase) {
			s.onPhase.Store(nil)
			time.Sleep(time.Second)
			s.change(n, controller.SetBalance(true))
			if time.Sleep(8 * time.Second); moved() {
				t.Error("slots have moved during the transaction")
			}
		}))
		s.dial(n).want("MSET a 1 b 1", "+OK")
		if time.Sleep(10 * time.Second); !moved() {
			t.Error("no slots have moved after the transaction")
		}
	})
}

// A script that finishes a job frees memory, so it goes on after the workers' reserve is used up.
func TestFinishingJobsAcrossGroupsBeyondTheReserve(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c := s.dial(s.list[0])
		c.want("SETRANGE {a}job 999 x", ":1000")
		c.want("SETRANGE filler 4999999 x", ":5000000")
		c.want("COPY filler {filler}2", ":1")
		limit := func(bytes int64) {
			time.Sleep(time.Second) // all replicas have the writes
			for _, n := range s.list {
				if err := n.Reload(Reloadable{MaxMemory: bytes}); err != nil {
					t.Fatal(err)
				}
			}
		}
		limit(1 << 20)
		const finish = "EVAL redis.call('del',KEYS[1]);return(redis.call('zadd',KEYS[2],1,KEYS[1])) 2 "
		c.want(finish+"{a}job {b}done", ":1")

		// A node cannot know that the freed memory is its own, so this has a bound, too.
		limit(1 << 30)
		for i := range 6 {
			c.want(fmt.Sprint("COPY filler {filler}more", i), ":1")
		}
		c.want("SETRANGE {a}next 999 x", ":1000")
		limit(1 << 20)
		c.want(finish+"{a}next {b}done", "-"+string(kv.ErrOutOfMemory))
	})
}

// The locks of a transaction can keep the evictor from making room, so the transaction must not wait for it.
func TestTransactionDoesNotWaitForEvictionOfItsKeys(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c, other := s.dial(s.list[0]), s.dial(s.list[1])
		c.want("CONFIG SET maxmemory-policy allkeys-lru", "+OK")
		c.want("SETRANGE {a}filler 1999999 x", ":2000000")
		prepares := 0
		s.onPhase.Store(new(func(_ string, p txn.Phase) {
			if p != txn.BeforePrepare {
				return
			}
			if prepares++; prepares == 1 {
				other.want("SET a 1", "+OK") // the conflict leaves the slot locked
				return
			}
			for _, n := range s.list {
				if err := n.Reload(Reloadable{MaxMemory: 1 << 20}); err != nil {
					t.Error(err)
				}
			}
		}))
		c.want("EVAL redis.call('incr',KEYS[1]);return(redis.call('incr',KEYS[2])) 2 a b", ":1")
	})
}

// A transaction whose groups have voted commits although all disks are full by then. The next one is refused as a whole.
func TestTransactionAtFullDisks(t *testing.T) {
	t.Run("room for deletes", func(t *testing.T) { testTransactionAtFullDisks(t, "512kb", "DEL a b c", ":3") })
	t.Run("room for a flush", func(t *testing.T) { testTransactionAtFullDisks(t, "200kb", "FLUSHALL", "+OK") })
}

func testTransactionAtFullDisks(t *testing.T, free, last, reply string) {
	inVirtualTime(t, func(t *testing.T) {
		c := dialWithDisksFullBeforeDecision(t, free)
		c.want("MSET a 1 b 1 c 1", "+OK")
		if got := c.do("MSET a 2 b 2 c 2"); !strings.Contains(got, "disk is nearly full") {
			t.Errorf("a transaction at full disks: %s", got)
		}
		c.want("MGET a b c", "*3 $1 1 $1 1 $1 1")
		c.want(last, reply)
	})
}

// A quorum that reports no space might not store the decision. The transaction then aborts, and keeps no lock.
func TestTransactionAbortsWithoutRoomForItsDecision(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := dialWithDisksFullBeforeDecision(t, "100kb")
		c.want("MSET a 1 b 1 c 1", "-"+string(kv.ErrDiskFull))
		c.want("EXISTS a b c", ":0")
		c.want("DBSIZE", ":0")
	})
}

func dialWithDisksFullBeforeDecision(t *testing.T, free string) client {
	s := newSharded(t, 3)
	s.onPhase.Store(new(func(_ string, p txn.Phase) {
		if p != txn.BeforeDecision {
			return
		}
		s.onPhase.Store(nil)
		for _, n := range s.list {
			if _, err := n.faults.Fault(t.Context(), "full "+n.ID()+" "+free, false); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(2 * time.Second) // the nodes measure their disks
	}))
	return s.dial(s.list[0])
}

// The patterns of SORT may name keys of any group, so a later command must not pass its transaction.
func TestPipelinedTransactionWithPatterns(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		for _, n := range s.list {
			got := s.dial(n).pipeline("MULTI", "RPUSH l 1", "SORT l BY w_*", "EXEC", "DEL l", "EXISTS l")
			if want := []string{"*2 :1 *1 $1 1", ":1", ":0"}; !slices.Equal(got[3:], want) {
				t.Errorf("%s: got %q, want %q", n.ID(), got, want)
			}
		}
	})
}
