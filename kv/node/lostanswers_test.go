package node

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/txn"
	"raftkv/shard"
)

const largeReplyScript = "redis.call('incr', 'a') redis.call('incr', 'b') return string.rep('x', ARGV[1])"

// isolateCoordinatorAt isolates n3, the coordinator, when its next transaction reaches a phase.
func (s *sharded) isolateCoordinatorAt(phase txn.Phase) {
	s.lead("n3", shard.Controller)
	s.onPhase.Store(new(func(_ string, p txn.Phase) {
		if p == phase {
			s.onPhase.Store(nil)
			s.fault("isolate n3")
		}
	}))
}

func TestScriptAcrossGroupsPublishesOnceAtAFailover(t *testing.T) {
	for _, phase := range []txn.Phase{txn.BeforeDecision, txn.AfterDecision} {
		t.Run(fmt.Sprint(phase), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				s := newSharded(t, 3)
				c, subscriber := s.dial(s.list[0]), s.dial(s.list[0])
				subscriber.do("SUBSCRIBE news")
				s.isolateCoordinatorAt(phase)
				c.want("EVAL|redis.call('publish', 'news', redis.call('incr', 'a')) return redis.call('incr', 'b')|2|a|b", ":1")
				c.want("MGET a b", "*2 $1 1 $1 1")
				c.do("PUBLISH news end")
				for _, want := range []string{"1", "end"} {
					if m, err := subscriber.Receive(); err != nil || string(m.Elems[2].Str) != want {
						t.Fatalf("got %s, %v; want the message %s", showReply(m), err, want)
					}
				}
			})
		})
	}
}

func TestReplyBeyondTheLimitOfADecisionIsUncertain(t *testing.T) {
	for size, logged := range map[int]bool{txn.MaxLoggedResponse - 100: true, txn.MaxLoggedResponse: false} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				s := newSharded(t, 3)
				c := s.dial(s.list[0])
				s.isolateCoordinatorAt(txn.AfterDecision)
				r, err := c.Do("EVAL", largeReplyScript, "2", "a", "b", fmt.Sprint(size))
				if err != nil || logged && len(r.Str) != size || !logged && !kv.ReplyError(r.Str).Uncertain() {
					t.Errorf("got %.100s, %v", r.Str, err)
				}
				c.want("MGET a b", "*2 $1 1 $1 1")
			})
		})
	}
}

func TestPopAfterUncertainTransaction(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c := s.dial(s.list[0])
		c.want("RPUSH {c}q 1 2 3", ":3")
		s.isolateCoordinatorAt(txn.AfterDecision)
		r, err := c.Do("EVAL", largeReplyScript, "2", "a", "b", fmt.Sprint(txn.MaxLoggedResponse+1))
		if err != nil || !kv.ReplyError(r.Str).Uncertain() {
			t.Fatalf("got %.100s, %v", r.Str, err)
		}
		c.want("MGET a b", "*2 $1 1 $1 1")
		c.want("LLEN {c}q", ":3")
		c.want("BRPOP {c}q 1", "*2 $4 {c}q $1 3")
	})
}

func TestWriteBehindAReadNeedsTheFence(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.lead("n1", shard.Controller)
		s.lead("n2", s.groupOf("b"))
		c := s.dial(s.list[1])
		s.onPhase.Store(new(func(_ string, p txn.Phase) {
			if p == txn.BeforePrepare {
				s.onPhase.Store(nil)
				s.fault("cut n1 n2")
			}
		}))
		if got := c.do("MSET a 1 b 1"); !strings.HasPrefix(got, "-UNCERTAIN") {
			t.Fatalf("%s", got)
		}
		got := c.pipeline("SET b 2", "GET b", "SET b 3")
		if !strings.HasPrefix(got[0], "-CLUSTERDOWN an earlier write") {
			t.Fatalf("%q", got)
		}
		if got[2] == "+OK" {
			t.Errorf("a write has passed the failed fence: %q", got)
		}
	})
}

// The limit on logged replies must not depend on how the node batches small commands.
func TestLargePipelineSurvivesItsCoordinator(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c, value := s.dial(s.list[0]), strings.Repeat("v", 40_000)
		c.want("SET {a}v "+value, "+OK")
		c.want("SET {b}v "+value, "+OK")
		var lines []string
		for range 60 {
			lines = append(lines, "MSET {a}m 1 {b}m 1", "GET {a}v", "GET {b}v", "INCR c")
		}
		s.isolateCoordinatorAt(txn.AfterDecision)
		failed, saidDone := 0, 0
		for i, r := range c.pipeline(lines...) {
			if r[0] == '-' {
				failed++
			}
			if i%4 == 3 && r[0] == ':' {
				saidDone++
			}
		}
		done, _ := strconv.Atoi(strings.TrimPrefix(s.dial(s.list[0]).do("INCRBY c 0"), ":"))
		if failed > 0 || saidDone != done {
			t.Errorf("%d errors at a surviving node; %d INCRs are reported as executed, and %d were", failed, saidDone, done)
		}
	})
}

func TestLargeJobsSurviveTheirCoordinator(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.isolateCoordinatorAt(txn.AfterDecision)
		var workers sync.WaitGroup
		var lost atomic.Int32
		push := []string{"RPUSH", "{a}q"}
		for range 30 {
			c := s.dial(s.list[0])
			push = append(push, strings.Repeat("j", 50_000))
			workers.Go(func() {
				if got := c.do("BRPOP {a}q {b}q 8"); !strings.HasPrefix(got, "*2") {
					lost.Add(1)
					t.Logf("%.120s", got)
				}
			})
		}
		time.Sleep(500 * time.Millisecond)
		if r, err := s.dial(s.list[0]).Do(push...); err != nil || r.Kind != kv.Int {
			t.Errorf("%.100s, %v", r.Str, err)
		}
		workers.Wait()
		if lost.Load() > 0 {
			t.Errorf("%d of 30 workers got no job; the list has %s", lost.Load(), s.dial(s.list[0]).do("LLEN {a}q"))
		}
	})
}

// The log lacks the reply, but the former coordinator still sends it.
func TestLargeReplySurvivesAHandover(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.lead("n3", shard.Controller)
		s.onPhase.Store(new(func(_ string, p txn.Phase) {
			if p == txn.AfterDecision {
				s.onPhase.Store(nil)
				s.lead("n2", shard.Controller)
				time.Sleep(100 * time.Millisecond)
			}
		}))
		const size = txn.MaxLoggedResponse + 1
		if r, err := s.dial(s.list[0]).Do("EVAL", largeReplyScript, "2", "a", "b", fmt.Sprint(size)); err != nil || len(r.Str) != size {
			t.Errorf("got %.200s, %v", r.Str, err)
		}
		time.Sleep(time.Second)
	})
}

func TestRefusedPipelineIsRetriedInOneEntry(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.lead("n3", s.groupOf("a"))
		c, g := s.dial(s.list[0]), s.list[0].cluster.Group(s.groupOf("a"))
		c.want("SET a 0", "+OK")
		before := g.State().Applied()
		s.fault("isolate n3")
		got := c.pipeline(slices.Repeat([]string{"INCR a"}, 100)...)
		c.want("GET a", "$3 100")
		if got[99] != ":100" || g.State().Applied() > before+20 {
			t.Errorf("%s after %d entries", got[99], g.State().Applied()-before)
		}
	})
}

// No later entry tells the follower that the new leader has committed one.
func TestLoneWriteWaitsOnlyForTheElection(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startFailoverCluster(t, 3, 1)
		for range 6 {
			leader, followers := c.roles()
			at := c.client(followers[0])
			rest(3 * time.Second)
			c.fault("isolate " + leader.ID())
			if took := c.until(at, "INCR n"); took > time.Second {
				t.Errorf("the write took %v", took)
			}
			c.heal()
			time.Sleep(time.Second)
		}
	})
}

func TestShutdownWaitsForTheCoordinator(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		for id := range uint32(4) {
			s.lead("n3", id)
		}
		c := s.dial(s.list[0])
		c.want("RPUSH {a}q job", ":1")
		var shutdown sync.WaitGroup
		s.onPhase.Store(new(func(_ string, p txn.Phase) {
			if p == txn.BeforeDecision {
				s.onPhase.Store(nil)
				shutdown.Go(func() { s.stop(s.list[0]) })
				time.Sleep(200 * time.Millisecond)
			}
		}))
		c.want("LMOVE {a}q {b}q LEFT LEFT", "$3 job")
		shutdown.Wait()
	})
}

func TestShutdownWaitsForAProxiedPop(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 4, 3)
		proxy := s.withoutCopy("a")
		others := slices.DeleteFunc(slices.Clone(s.list), func(n *Node) bool { return n == proxy })
		for _, g := range proxy.cluster.Groups() { // a leader would first wait for its clients
			if g.Serving() {
				_ = handOver(g, nil)
			}
		}
		worker, producer := s.dial(proxy), s.dial(others[0])
		var pop sync.WaitGroup
		pop.Go(func() { worker.want("BRPOP a 0", "*2 $1 a $3 job") })
		time.Sleep(time.Second)
		for _, n := range others {
			s.fault("slow-fsync " + n.ID() + " 150ms")
		}
		producer.want("RPUSH a job", ":1")
		time.Sleep(20 * time.Millisecond)
		s.stop(proxy)
		pop.Wait()
	})
}
