package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/frontend/txn"
	"raftkv/shard"
)

// delayResolve has the coordinator wait before each resolve step, until the result is called.
func (s *sharded) delayResolve(d time.Duration) (end func()) {
	s.onPhase.Store(new(func(_ string, p txn.Phase) {
		if p == txn.BeforeResolve {
			time.Sleep(d)
		}
	}))
	return func() { s.onPhase.Store(nil) }
}

// Commands that only look like blind writes must get their own replies.
func TestRepliesOfBlindWrites(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c := s.dial(s.list[0])
		for _, x := range []struct{ line, reply, value, ttl string }{
			{"SET b 1", "+OK", "$1 1", ":-1"},
			{"SET b 2 ex 100", "+OK", "$1 2", ":100"},
			{"SET b 3 PX 50000", "+OK", "$1 3", ":50"},
			{"SETEX b 20 4", "+OK", "$1 4", ":20"},
			{"PSETEX b 30000 5", "+OK", "$1 5", ":30"},
			{"MSET b 0 c 0 b 6", "+OK", "$1 6", ":-1"},
			{"SET b 7 NX", "$-1", "$1 6", ":-1"},
			{"SET b 7 EX 0", "-ERR invalid expire time", "$1 6", ":-1"},
			{"SET b 7 EX 010", "-ERR value is not an integer", "$1 6", ":-1"},
			{"SET b 7 EX +10", "-ERR value is not an integer", "$1 6", ":-1"},
			{"SETEX b 9223372036854775 7", "-ERR invalid expire time", "$1 6", ":-1"},
			{"MSET b 7 c", "-ERR wrong number of arguments", "$1 6", ":-1"},
		} {
			got := c.pipeline("MULTI", "SET a 1", x.line, "EXEC")
			if all := strings.Join(got[2:], " "); !strings.Contains(all, "+OK "+x.reply) && !strings.HasPrefix(all, x.reply) {
				t.Errorf("%s: got %q, want %s", x.line, got, x.reply)
			}
			if got := c.pipeline("GET b", "TTL b"); !slices.Equal(got, []string{x.value, x.ttl}) {
				t.Errorf("after %s: %q", x.line, got)
			}
		}
	})
}

func TestBlindTimeToLiveCountsFromThePrepareStep(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c := s.dial(s.list[0])
		defer s.delayResolve(2 * time.Second)()
		c.pipeline("MULTI", "SET a 1 EX 1", "SETEX b 10 1", "EXEC")
		c.want("GET a", "$-1")
		c.want("TTL b", ":8")
	})
}

func TestGroupRefusesValuesAboveItsLimit(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 3, 3, func(config *Config) {
			if config.ID == "n2" {
				config.MaxValue = 2000
			}
		})
		s.spreadLeaders()
		time.Sleep(2 * time.Second) // n2 logs its limit
		c, long := s.dial(s.list[0]), strings.Repeat("v", 2001)
		for _, line := range []string{"MSET b " + long, "SETEX b 100 " + long} {
			if got := c.pipeline("MULTI", "SET a 1", line, "EXEC")[3]; !strings.Contains(got, "the limit of its group is 2000") {
				t.Errorf("%.10s: %.100s", line, got)
			}
			c.want("EXISTS a b", ":0")
		}
		c.want("RPUSH a "+long, ":1")
		c.wantPrefix("RENAME a b", "-ERR string exceeds maximum allowed size")
		c.want("LLEN a", ":1")
		c.want("MSET a "+long+" b "+long[1:], "+OK")
	})
}

// A batch of blind writes asks no group beforehand, but an unavailable one must not fail the other jobs again and again.
func TestUnavailableGroupFailsOnlyItsOwnBlindWrites(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.spreadLeaders()
		s.fault("delay 5ms")
		s.fault(fmt.Sprint("discard all group ", s.groupOf("c")))
		var others sync.WaitGroup
		defer others.Wait()
		for i := range 20 {
			c := s.dial(s.leaderOf(shard.Controller))
			others.Go(func() {
				time.Sleep(time.Duration(i) * time.Millisecond)
				for range 2 {
					if got := c.do("MSET {a}other 1 c 1"); !strings.HasPrefix(got, "-CLUSTERDOWN") {
						t.Errorf("a write to the unavailable group: %s", got)
					}
				}
			})
		}
		c := s.dial(s.list[0])
		for start := time.Now(); time.Since(start) < 4*time.Second; {
			began := time.Now()
			if got := c.do("MSET a 1 b 1"); got != "+OK" || time.Since(began) > time.Second {
				t.Fatalf("a write to the other groups: %s after %v", got, time.Since(began))
			}
		}
		c.want("GET {a}other", "$-1")
	})
}
