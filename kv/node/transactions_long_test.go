//go:build long

package node

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/frontend/txn"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

// With one copy of each group, most keys are on other nodes than the client's and the coordinator's.
func TestCommandsAcrossRemoteGroups(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) { testCommandsAcrossGroups(t, newSharded(t, 1), 2, 300) })
}

// The coordinator, or the leader of a participant, is cut off in each phase. The transaction then takes effect wholly or
// not at all, as its reply says, and its locks go while that node is still away.
func TestTransactionSurvivesFailures(t *testing.T) { inVirtualTime(t, testTransactionSurvivesFailures) }

func testTransactionSurvivesFailures(t *testing.T) {
	s := newSharded(t, 3)
	const increment = "EVAL|for _, k in ipairs(KEYS) do redis.call('incr', k) end return 1|3|a|b|c"
	for _, coordinator := range []bool{true, false} {
		for phase := txn.BeforePrepare; phase <= txn.AfterResolve; phase++ {
			victim := s.leaderOf(shard.Controller)
			for group := uint32(1); !coordinator && group <= 3 && victim == s.leaderOf(shard.Controller); group++ {
				victim = s.leaderOf(group)
			}
			other := s.list[0]
			if other == victim {
				other = s.list[1]
			}
			c := s.dial(other)
			c.want("MSET a 0 b 0 c 0", "+OK")
			time.Sleep(10 * time.Millisecond) // the last phases follow the reply
			var once sync.Once
			s.onPhase.Store(new(func(_ string, p txn.Phase) {
				if p == phase {
					once.Do(func() {
						if _, err := other.faults.Fault(t.Context(), "isolate "+victim.ID(), false); err != nil {
							t.Error(err)
						}
					})
				}
			}))
			reply := c.do(increment)
			time.Sleep(10 * time.Millisecond)
			s.onPhase.Store(nil)
			var got string
			cluster.Eventually(t, "the keys", func() error {
				if got = s.dial(other).do("MGET a b c"); strings.HasPrefix(got, "-") {
					return fmt.Errorf("%s", got)
				}
				return nil
			})
			done, undone := got == "*3 $1 1 $1 1 $1 1", got == "*3 $1 0 $1 0 $1 0"
			uncertain, refused := strings.HasPrefix(reply, "-UNCERTAIN"), strings.HasPrefix(reply, "-CLUSTERDOWN")
			if !(reply == ":1" && done || uncertain && (done || undone) || refused && undone) || phase > txn.BeforeDecision && !done {
				t.Errorf("coordinator %v, phase %d: the reply is %q, and the keys are %q", coordinator, phase, reply, got)
			}
			if _, err := other.faults.Heal(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			s.settle()
			s.dial(victim).want("MGET a b c", got)
		}
	}
}
