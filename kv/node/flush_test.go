package node

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/shard"
)

// wantOrderedFlush flushes while a connection adds one key after the other, to any group. Those that stay must be the last.
func (s *sharded) wantOrderedFlush(writer, flusher client, lines ...string) {
	s.t.Helper()
	var exists []string
	var writing sync.WaitGroup
	done, rng := make(chan struct{}), rand.New(rand.NewPCG(1, uint64(time.Now().UnixNano()))) // the time is virtual
	writing.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			case <-time.After(time.Millisecond):
			}
			key := fmt.Sprintf("{%c}%d", "abc"[rng.IntN(3)], i)
			if got := writer.do("SET " + key + " 1"); got != "+OK" {
				s.t.Errorf("SET %s: %s", key, got)
			}
			exists = append(exists, "EXISTS "+key)
		}
	})
	time.Sleep(100 * time.Millisecond)
	replies := flusher.pipeline(lines...)
	time.Sleep(50 * time.Millisecond)
	close(done)
	writing.Wait()

	last := replies[len(replies)-1]
	if !strings.Contains(last, "+OK") || strings.Contains(last, ":") && !strings.HasSuffix(last, ":0") {
		s.t.Errorf("%q: %s", lines, last)
	}
	stayed := writer.pipeline(exists...)
	if !slices.IsSorted(stayed) || stayed[0] != ":0" || stayed[len(stayed)-1] != ":1" {
		s.t.Errorf("%q has left these of the writes: %s", lines, strings.ReplaceAll(strings.Join(stayed, ""), ":", ""))
	}
	writer.want("FLUSHDB", "+OK")
}

func TestFlushKeepsTheOrderOfAConnectionsWrites(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 4, 3)
		other := s.dial(s.list[0])
		other.pipeline("SELECT 1", "SET other 1")
		s.fault("delay 2ms")
		for _, n := range s.list {
			for _, lines := range [][]string{
				{"FLUSHDB"},
				{"MULTI", "FLUSHDB", "DBSIZE", "EXEC"},
				{"EVAL|return redis.call('flushdb')|0"},
			} {
				s.wantOrderedFlush(s.dial(s.list[1]), s.dial(n), lines...)
			}
		}
		other.want("EXISTS other", ":1")
		s.wantOrderedFlush(s.dial(s.list[1]), s.dial(s.list[2]), "MULTI", "FLUSHALL", "DBSIZE", "EXEC")
		other.want("EXISTS other", ":0")
	})
}

func TestFlushAtARedisPortKeepsTheOrder(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.lead("n2", shard.Controller)
		for id := range uint32(3) {
			s.lead("n1", id+1)
		}
		s.settle()
		for delay := range 4 {
			s.fault(fmt.Sprintf("delay %dms", delay+1))
			for _, line := range []string{"FLUSHDB", "FLUSHALL"} {
				s.wantOrderedFlush(s.dialRedisPort(s.list[0]), s.dialRedisPort(s.list[0]), line)
			}
		}
	})
}

// Such a database goes in steps.
func TestFlushOfALargeDatabaseKeepsTheOrder(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c := s.dial(s.list[0])
		c.want("SELECT 2", "+OK")
		c.want("SET other 1", "+OK")
		for part := range 4 {
			var line strings.Builder
			for i := range 10_000 {
				fmt.Fprintf(&line, " {a}%d.%d 1", part, i)
			}
			s.dial(s.list[0]).want("MSET"+line.String(), "+OK")
		}
		s.fault("delay 2ms")
		s.wantOrderedFlush(s.dial(s.list[1]), s.dial(s.list[2]), "FLUSHDB")
		c.want("EXISTS other", ":1")
	})
}

func TestFlushAllAtARedisPortLeavesNoKeyOfAMovingSlot(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.lead("n2", shard.Controller)
		s.lead("n1", 1)
		s.lead("n1", 2)
		s.lead("n3", 3)
		s.settle()
		s.fault("delay 2ms")
		key := "abc"[slices.IndexFunc([]string{"a", "b", "c"}, func(key string) bool { return s.groupOf(key) == 2 }):][:1]
		c, port, slot := s.dial(s.list[0]), s.dialRedisPort(s.list[0]), shard.Slot([]byte(key))
		for round := range 60 {
			to := 3 - s.groupOf(key)
			c.want("SET "+key+" 1", "+OK")
			s.order("POST", "/v1/migrations", fmt.Sprintf(`{"slots":[[%d,%d]],"to":%d}`, slot, slot, to))
			time.Sleep(time.Duration(round) * 2 * time.Millisecond)
			port.want("FLUSHALL", "+OK")
			time.Sleep(time.Second)
			if got := c.do("EXISTS " + key); got != ":0" || s.groupOf(key) != to {
				t.Fatalf("round %d: EXISTS gives %s, and the key's slot is in group %d after a move to %d", round, got, s.groupOf(key), to)
			}
		}
	})
}

// The node is deposed while the flush waits for it.
func TestFlushAllAtARedisPortFailsRatherThanSkipAGroup(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.spreadLeaders()
		c, port := s.dial(s.list[0]), s.dialRedisPort(s.list[1])
		s.fault("delay 5ms")
		for round := range 16 {
			s.lead("n2", s.groupOf("b"))
			s.lead([]string{"n2", "n3"}[round%2], s.groupOf("c"))
			time.Sleep(time.Second)
			c.want("SET b 1", "+OK")
			var moving sync.WaitGroup
			moving.Go(func() { s.lead("n1", s.groupOf("b")) })
			time.Sleep(time.Duration(round) * time.Millisecond)
			led := len(s.list[1].routes.Covered(0)) == 2-round%2
			got := port.do("FLUSHALL")
			moving.Wait()
			if left := c.do("EXISTS b"); led && (got == "+OK") != (left == ":0") && !strings.HasPrefix(got, "-UNCERTAIN") {
				t.Errorf("round %d: FLUSHALL gives %s, and then EXISTS %s", round, got, left)
			}
		}
	})
}

func TestClientsCannotSendTheFlushOfTheLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 3, 3)
		c, flush := s.dial(s.list[0]), `FLUSHALL|atomic|{"slots":[[0,16383]]}`
		c.want("SET a 1", "+OK")
		c.want(flush, "-ERR syntax error")
		if got := c.do("RAFTKV.ONCE|a|me|1|" + flush); !strings.HasPrefix(got, "-ERR") {
			t.Error(got)
		}
		if got := c.pipeline("MULTI", flush, "EXEC")[2]; got != "*1 -ERR syntax error" {
			t.Error(got)
		}
		c.want("EXISTS a", ":1")
	})
}
