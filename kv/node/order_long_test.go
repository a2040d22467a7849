//go:build long

package node

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/replication/forward"
	"raftkv/shard"
)

// The group of a pipeline's first write is slow. Nobody may see the second write without the first.
func TestPipelineKeepsItsOrderAcrossGroups(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		for _, controller := range []bool{true, false} {
			for _, rounds := range []int{1, 10} {
				writer, reader := s.dial(s.list[1]), s.dial(s.list[2])
				writer.do("DEL a")
				writer.do("DEL b")
				if !controller {
					s.inject("discard all group 0")
					time.Sleep(2 * time.Second)
				}
				heal := s.inject("hold entries group %d", s.groupOf("a"))
				var clients sync.WaitGroup
				clients.Go(func() {
					for i, got := range writer.pipeline(slices.Repeat([]string{"INCR a", "INCR b"}, rounds)...) {
						if got != fmt.Sprint(":", i/2+1) {
							t.Errorf("group 0 works: %v, %d rounds: reply %d is %q", controller, rounds, i, got)
						}
					}
				})
				time.Sleep(20 * time.Millisecond)
				clients.Go(func() {
					if b, a := reader.do("EXISTS b"), reader.do("EXISTS a"); b == ":1" && a != ":1" {
						t.Errorf("group 0 works: %v, %d rounds: b exists, and for a the reply is %q", controller, rounds, a)
					}
				})
				time.Sleep(20 * time.Millisecond)
				heal()
				clients.Wait()
				s.settle()
			}
		}
	})
}

// Database 1 lies in one slot, so it shows the replies that a pipeline must get across groups. A long one needs few entries.
func TestPipelinesAcrossGroups(t *testing.T) {
	for _, copies := range []int{1, 3} {
		t.Run(fmt.Sprint(copies, " copies"), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) { testPipelinesAcrossGroups(t, newSharded(t, copies)) })
		})
	}
}

func testPipelinesAcrossGroups(t *testing.T, s *sharded) {
	writes := []string{"INCR K", "SET K 5", "SET K 7 EX 1000", "DEL K", "RPUSH K x", "LPOP K", "HSET K f v", "PERSIST K", "PING"}
	reads := []string{"GET K", "TYPE K", "LRANGE K 0 -1", "PING"}
	others := []string{"MULTI,INCR K,GET K,EXEC", "RAFTKV.ONCE K id N APPEND K 1", "MGET K a", "EVAL|return redis.call('type', KEYS[1])|1|K"}
	rng, seq := rand.New(rand.NewPCG(1, 0)), 0
	for _, n := range s.list {
		across, within := s.dial(n), s.dial(n)
		within.want("SELECT 1", "+OK")
		for _, mix := range [][]string{writes, reads, slices.Concat(writes, writes, reads, others)} {
			var lines []string
			for range 60 {
				seq++
				line := strings.NewReplacer(" K", fmt.Sprint(" k", seq*7%9), "|K", "|k1", " N ", fmt.Sprint(" ", seq, " "))
				lines = append(lines, strings.Split(line.Replace(mix[rng.IntN(len(mix))]), ",")...)
			}
			got, want := across.pipeline(lines...), within.pipeline(lines...)
			for i := range lines {
				if got[i] != want[i] {
					t.Fatalf("%s at %s: got %q, want %q", lines[i], n.ID(), got[i], want[i])
				}
			}
		}
		g := s.leaderOf(s.groupOf("a")).cluster.Group(s.groupOf("a"))
		before := g.State().Applied()
		across.pipeline(slices.Repeat([]string{"SET a 1", "SET b 1", "SET c 1"}, 100)...)
		within.want("SET a 1", "+OK")
		if entries := g.State().Applied() - before; entries > 20 {
			t.Errorf("a pipeline at %s has taken %d entries of one group", n.ID(), entries)
		}
	}
}

// A transaction cannot answer these commands, or not through another node.
func TestPipelineCommandsThatStayOutOfTransactions(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		n := s.list[0]
		if n == s.leaderOf(shard.Controller) {
			n = s.list[1]
		}
		c := s.dial(n)
		got := c.pipeline("SET a 1", "SET b 1", "SET a 2", "SET b 2", "SET c 1 WITHVERSION", "SET a 3")
		if version := c.do("RAFTKV.VERSION c"); got[4] != version || got[5] != "+OK" {
			t.Errorf("the version is %s, and the replies are %q", version, got)
		}

		c.want("SETRANGE b 999999 x", ":1000000")
		large := append([]string{"MGET"}, slices.Repeat([]string{"b"}, forward.MaxReplyBytes/1_000_000+1)...)
		commands := [][]string{{"INCR", "a"}, {"INCR", "c"}, {"INCR", "a"}, large, {"INCR", "c"}}
		if err := c.SendAll(commands); err != nil {
			t.Fatal(err)
		}
		for _, args := range commands {
			if r, err := c.Receive(); err != nil || r.Kind == kv.Error {
				t.Errorf("%s %s: %s %v", args[0], args[1], r.Str, err)
			}
		}
	})
}

// The coordinator does not copy the keys of a pipeline of SETs. A later job of the same batch must still see their values.
func TestJobsBehindBlindWrites(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		coordinator := s.leaderOf(shard.Controller)
		for script, want := range map[string]string{
			"redis.call('incr', KEYS[2]) return redis.call('incr', KEYS[1])":        ":11",
			"redis.call('del', '{b}no') return redis.call('dbsize')":                ":3",
			"redis.call('del', '{b}no') return #redis.call('keys', '*')":            ":3",
			"redis.call('flushall') return redis.call('exists', KEYS[1], KEYS[2]) ": ":0",
		} {
			s.dial(coordinator).want("FLUSHALL", "+OK")
			if err := coordinator.PauseTransactions(t.Context(), time.Second); err != nil {
				t.Fatal(err)
			}
			var load sync.WaitGroup
			loader := s.dial(coordinator)
			load.Go(func() { loader.pipeline("SET a 1", "SET b 1", "SET c 1", "SET b 10", "SET a 10") })
			time.Sleep(100 * time.Millisecond) // virtual: the pipeline is first in the queue
			s.dial(coordinator).want("EVAL|"+script+"|2|a|b", want)
			load.Wait()
			if want == ":0" {
				s.dial(coordinator).want("DBSIZE", ":0")
			}
		}
	})
}
