//go:build long

package node

import (
	"fmt"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/txn"
	"raftkv/shard"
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

// A script may return the text of an error after which a node would try again.
func TestScriptThatReturnsAnErrorRunsOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 1)
		for _, n := range s.list {
			c := s.dial(n)
			for _, text := range []kv.ReplyError{kv.ErrCrossSlot, txn.ErrTooManyConflicts, routing.ErrUndelivered} {
				c.want("EVAL|redis.call('incr', KEYS[1]) return {err = ARGV[1]}|1|a|"+string(text), "-"+string(text))
				c.want("GETDEL a", "$1 1")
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
