package node

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/shard"
)

// At each node, which may lead, follow or lack a key's group, one write serves the waiters in their order and with few entries.
func TestWaitersAreServedInOrderAndTogether(t *testing.T) {
	t.Parallel()
	const waiters = 40
	push, add := "redis.call('RPUSH', KEYS[1], 'job' .. i)", "redis.call('XADD', KEYS[1], '*', 'f', 'job' .. i)"
	for _, copies := range []int{3, 1} {
		synctest.Test(t, func(t *testing.T) {
			s := newSharded(t, copies)
			admin := s.dial(s.list[0])
			admin.want("XGROUP CREATE {a}s g $ MKSTREAM", "+OK")
			admin.want("XGROUP CREATE {b}s g $ MKSTREAM", "+OK")
			for _, n := range s.list {
				all := make([]client, waiters)
				for i := range all {
					all[i] = s.dial(n)
				}
				for _, c := range [][3]string{
					{"BLPOP {b}q 0", "{b}q", push},
					{"BLPOP {a}q {b}q 0", "{b}q", push},
					{"BLMOVE {b}q {c}q LEFT LEFT 0", "{b}q", push},
					{"XREADGROUP GROUP g me COUNT 1 BLOCK 0 STREAMS {b}s >", "{b}s", add},
					{"XREADGROUP GROUP g me COUNT 1 BLOCK 0 STREAMS {a}s {b}s > >", "{b}s", add},
				} {
					for _, w := range all {
						w.Send(words(c[0])...)
						time.Sleep(20 * time.Millisecond)
					}
					before := s.appliedOn("{b}q")
					admin.want(fmt.Sprintf("EVAL|for i = 1, %d do %s end|1|%s", waiters, c[2], c[1]), "$-1")
					for i, w := range all {
						if r, err := w.Receive(); err != nil || !strings.HasSuffix(showReply(r), fmt.Sprint("job", i+1)) {
							t.Fatalf("%d copies, %s at %s: waiter %d gets %s, %v", copies, c[0], n.ID(), i+1, showReply(r), err)
						}
					}
					if entries := s.appliedOn("{b}q") - before; entries > waiters/4 {
						t.Errorf("%d copies, %s at %s: %d entries", copies, c[0], n.ID(), entries)
					}
				}
			}
		})
	}
}

// appliedOn returns the highest applied index of a key's group.
func (s *sharded) appliedOn(key string) (index uint64) {
	for _, n := range s.list {
		if g := n.cluster.Group(n.cluster.Map().Owner[shard.Slot([]byte(key))]); g != nil {
			index = max(index, g.State().Applied())
		}
	}
	return index
}

// Moves into a group that is down fail together, and do not delay the clients behind them.
func TestWaitersPassMovesIntoAnUnavailableGroup(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 1)
		here := s.leaderOf(s.groupOf("{a}"))
		s.dial(here).want("RPUSH {a}q"+strings.Repeat(" job", 10), ":10")
		s.stop(s.leaderOf(s.groupOf("{b}")))
		time.Sleep(5 * time.Second)
		var clients sync.WaitGroup
		start := func(line, want string, limit time.Duration) {
			c, began := s.dial(here), time.Now()
			clients.Go(func() {
				got := c.do(line)
				if !strings.HasPrefix(got, want) || time.Since(began) > limit {
					t.Errorf("%s: %s after %v", line, got, time.Since(began))
				}
			})
			time.Sleep(time.Millisecond)
		}
		for i := range 6 {
			start(fmt.Sprintf("BLMOVE {a}q {b}worker%d LEFT LEFT 1", i), "-CLUSTERDOWN", 5*time.Second)
		}
		start("BLPOP {a}q 1", "*2 $4 {a}q $3 job", time.Second)
		start("BLMOVE {a}q {c}worker LEFT LEFT 1", "$3 job", time.Second)
		clients.Wait()
		s.dial(here).want("LLEN {a}q", ":8")

		s.dial(here).want("LTRIM {a}q 0 0", "+OK") // the first move reserves the only element until it fails
		for i := range 6 {
			start(fmt.Sprintf("BLMOVE {a}q {b}worker%d LEFT LEFT 0", i), "-CLUSTERDOWN", 5*time.Second)
		}
		start("BLPOP {a}q 1", "*2 $4 {a}q $3 job", 5*time.Second)
		clients.Wait()
	})
}

// While their slot moves and leaders change, waiters keep their order, and each gets one element.
func TestWaitersKeepTheirOrderThroughHandovers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		admin, slot := s.dial(s.list[0]), shard.Slot([]byte("{b}"))
		for round, pop := range []string{"BLPOP {b}q 0", "BLPOP {a}q {b}q 0", "BLMOVE {b}q {c}q LEFT LEFT 0"} {
			all := make([]client, 30)
			for i := range all {
				all[i] = s.dial(s.list[1])
				all[i].Send(words(pop)...)
				time.Sleep(20 * time.Millisecond)
			}
			var handovers sync.WaitGroup
			handovers.Go(func() {
				s.lead(s.list[round].ID(), s.groupOf("{b}"))
				s.lead(s.list[(round+1)%3].ID(), shard.Controller)
				s.order("POST", "/v1/migrations", fmt.Sprintf(`{"slots":[[%d,%d]],"to":%d}`, slot, slot, s.groupOf("{b}")%3+1))
				s.migrationsEnd("n1")
			})
			for i := range all {
				admin.do(fmt.Sprint("RPUSH {b}q job", i))
				time.Sleep(10 * time.Millisecond)
			}
			handovers.Wait()
			for i, w := range all {
				r, err := w.Receive()
				if err != nil || !strings.HasSuffix(showReply(r), fmt.Sprint("job", i)) {
					t.Fatalf("%s: waiter %d gets %s, %v", pop, i, showReply(r), err)
				}
			}
		}
	})
}

func TestPopOnTwoSlotsOfAGroupHonorsNoLoop(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c := s.dial(s.leaderOf(s.groupOf("{a}")))
		c.do("HELLO 3")
		c.want("RPUSH {a}q x y", ":2")
		c.want("CLIENT TRACKING ON NOLOOP", "+OK")
		c.want("LLEN {a}q", ":2")
		c.want("BLMOVE {a}q "+s.keyBeside("{a}")+" LEFT LEFT 0", "$1 x")
		time.Sleep(time.Second)
		c.want("PING", "+PONG") // an invalidation would precede it
	})
}

func TestWaitersWithDifferentKeysShareEntries(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const waiters = 60
		s := newSharded(t, 3)
		admin := s.dial(s.list[0])
		for _, n := range s.list {
			all := make([]client, waiters)
			for i := range all {
				all[i] = s.dial(n)
				if i%4 == 0 && n == s.leaderOf(s.groupOf("{b}")) {
					all[i] = s.dialAddr(n.config.Redis)
				}
			}
			serve := func() (entries uint64) {
				for i, w := range all {
					w.Send(words([]string{"BLPOP {b}q 0", "BLPOP {a}q {b}q 0"}[i%2])...)
					time.Sleep(20 * time.Millisecond)
				}
				before := s.appliedOn("{b}q")
				admin.want(fmt.Sprintf("EVAL|for i = 1, %d do redis.call('RPUSH', KEYS[1], 'job' .. i) end|1|{b}q", waiters), "$-1")
				for i, w := range all {
					if r, err := w.Receive(); err != nil || !strings.HasSuffix(showReply(r), fmt.Sprint("job", i+1)) {
						t.Fatalf("at %s: waiter %d gets %s, %v", n.ID(), i+1, showReply(r), err)
					}
				}
				return s.appliedOn("{b}q") - before
			}
			if entries := serve(); entries > waiters/6 {
				t.Errorf("at %s: %d entries", n.ID(), entries)
			}
			admin.do("RAFTKV.FAULT uncertain SET")
			for _, w := range all {
				w.wantPrefix("SET {b}k 1", "-UNCERTAIN")
			}
			admin.do("RAFTKV.FAULT heal")
			serve() // these pops take the path of the uncertain writes
			if entries := serve(); entries > waiters/6 {
				t.Errorf("at %s, after UNCERTAIN: %d entries", n.ID(), entries)
			}
		}
	})
}
