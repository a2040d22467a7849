package node

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/cluster/reports"
)

func TestPubsubAtTheStandalonePortCoversLivingNodes(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 4, 3)
		for _, n := range s.list {
			s.dial(n).pipeline("SUBSCRIBE all", "SUBSCRIBE at-"+n.ID(), "PSUBSCRIBE all*", "PSUBSCRIBE "+n.ID()+"*", "SSUBSCRIBE shard")
		}
		s.dialRedisPort(s.list[1]).do("SUBSCRIBE all")
		for _, n := range s.list {
			for _, sender := range senders {
				s.dial(n).check(s.roleOf(n)+", "+sender.name, strings.NewReplacer(), []exchange{
					{"PUBSUB NUMSUB all none at-n2", "*6 $3 all :5 $4 none :0 $5 at-n2 :1"},
					{"PUBSUB NUMSUB", "*0"},
					{"PUBSUB CHANNELS", "*5 $3 all $5 at-n1 $5 at-n2 $5 at-n3 $5 at-n4"},
					{"PUBSUB CHANNELS *3", "*1 $5 at-n3"},
					{"PUBSUB NUMPAT", ":5"},
					{"PUBSUB SHARDCHANNELS", "*1 $5 shard"},
					{"PUBSUB SHARDNUMSUB shard", "*2 $5 shard :4"},
					{"PUBSUB CHANNELS a b", "-ERR unknown subcommand ..."},
					{"EVAL|redis.call('set', KEYS[1], 1) return redis.call('pubsub', 'numsub', 'all')[2]|1|a", ":5"},
					{"EVAL|redis.call('mset', 'a', 1, 'b', 1) return redis.call('pubsub', 'numpat')|2|a|b", ":5"},
				}, sender.send)
			}
			s.dialRedisPort(n).want("PUBSUB NUMPAT", ":2")
			s.dialRedisPort(n).want("PUBSUB SHARDNUMSUB shard", "*2 $5 shard :1")
		}

		c := s.dial(s.list[0])
		wantWithin := func(when, want string, limit time.Duration) {
			start := time.Now()
			got := c.pipeline(slices.Repeat([]string{"PUBSUB NUMSUB all"}, 5)...)
			if took := time.Since(start); len(slices.Compact(got)) != 1 || got[0] != "*2 $3 all "+want || took > limit {
				t.Errorf("%s: %q after %v, want %s within %v", when, got, took, want, limit)
			}
		}
		s.fault("isolate n4")
		wantWithin("n4 is silent", ":4", reports.AnswersWithin+100*time.Millisecond)
		wantWithin("n4 was silent before", ":4", 100*time.Millisecond)
		time.Sleep(2 * reports.AliveFor)
		wantWithin("n4 is reported dead", ":4", 100*time.Millisecond)
		if _, err := s.list[0].faults.Heal(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		wantWithin("n4 has just returned", ":5", 100*time.Millisecond)
		s.stop(s.list[2])
		wantWithin("n3 has stopped", ":4", reports.AnswersWithin+100*time.Millisecond)
	})
}

func TestPubsubInScriptsWithASilentNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 4, 3)
		for _, n := range s.list {
			s.dial(n).do("SUBSCRIBE all")
		}
		const script = "EVAL|redis.call('incr', KEYS[1]) return redis.call('pubsub', 'numsub', 'all')[2]|1|"
		// crowd runs scripts concurrently, on one key or on a key each.
		crowd := func(when, want string, keys int) time.Duration {
			began := time.Now()
			var clients sync.WaitGroup
			for i := range 40 {
				c := s.dial(s.list[0])
				clients.Go(func() {
					if got := c.do(script + strconv.Itoa(i%keys)); got != want {
						t.Errorf("%s: %s, want %s", when, got, want)
					}
				})
			}
			clients.Wait()
			return time.Since(began)
		}
		healthy := crowd("all answer", ":4", 1)
		s.fault("isolate n4")
		crowd("n4 is silent", ":3", 40)
		time.Sleep(2 * reports.AliveFor)
		if took := crowd("n4 is reported dead", ":3", 1); took > healthy+200*time.Millisecond {
			t.Errorf("the scripts take %v instead of %v", took, healthy)
		}
		if _, err := s.list[0].faults.Heal(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		s.fault("delay n4 60ms")
		time.Sleep(reports.AliveFor)
		for range 3 {
			crowd("n4 is back, and far", ":4", 40)
		}
	})
}

// A request that fails each time must not keep a healthy node suspect: a far one would be missing from the counts.
func TestPubsubCountsAFarNodeAfterAFailedRequest(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 4, 3)
		s.dial(s.list[3]).do("SUBSCRIBE all")
		s.fault("delay n4 60ms")
		if _, silent := s.list[0].subscriptions.AskOthers(t.Context(), []byte("invalid"), nil); len(silent) != 3 {
			t.Fatalf("the request fails only at %v", silent)
		}
		for range 2 {
			time.Sleep(2 * time.Second)
			s.dial(s.list[0]).want("PUBSUB NUMSUB all", "*2 $3 all :1")
		}
	})
}

// `redis-cli --hotkeys` asks for the frequency of each key, and shows only an error.
func TestFrequencyIsRefusedUnlessCounted(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c := s.dial(s.list[0])
		c.want("SET a 1", "+OK")
		for _, policy := range []string{"noeviction", "allkeys-lfu"} {
			c.want("CONFIG SET maxmemory-policy "+policy, "+OK")
			if got := c.do("OBJECT FREQ a"); !strings.HasPrefix(got, "-ERR") || !strings.Contains(got, "raftkv hot") {
				t.Errorf("%s without a limit: %s", policy, got)
			}
		}
		if err := s.list[0].Reload(Reloadable{MaxMemory: 1 << 30}); err != nil {
			t.Fatal(err)
		}
		c.want("SET a 2", "+OK")
		c.pipeline(slices.Repeat([]string{"GET a"}, 100)...)
		if got := c.do("OBJECT FREQ a"); !strings.HasPrefix(got, ":") || got == ":0" {
			t.Errorf("with a limit: %s", got)
		}
	})
}
