//go:build long

package node

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"raftkv/shard"
	"raftkv/tests/cluster"
)

// A node that hears late of the second group sends commands on several slots to the first one, which refuses them.
func TestDividingGoesUnnoticedAtALateNode(t *testing.T) {
	inVirtualTime(t, testDividingGoesUnnoticedAtALateNode)
}

func testDividingGoesUnnoticedAtALateNode(t *testing.T) {
	s := &sharded{nodes: openStandalone(t, 3, func(config *Config) { config.Faults = true })}
	s.list = []*Node{s.all["n1"], s.all["n2"], s.all["n3"]}
	s.allVote(s.list[0])
	n, late := s.list[0], s.list[2]
	s.dial(late).want("MSET a 1 b 2", "+OK")
	var clients sync.WaitGroup
	stop := make(chan struct{})
	for _, loop := range [][][2]string{
		{{"MGET a b", "*2 $1 1 $1 2"}},
		{{"MSET {a}s 1 {b}s 2", "+OK"}, {"DEL {a}s {b}s", ":2"}},
		{{"RPUSH {b}q x", ":1"}, {"BLPOP {a}q {b}q 1", "*2 $4 {b}q $1 x"}},
		{{"WATCH a b", "+OK"}, {"UNWATCH", "+OK"}},
		{{"MULTI", "+OK"}, {"EXISTS a b", "+QUEUED"}, {"EXEC", "*1 :2"}},
		{{"RAFTKV.ONCE {b}o me 1 INCR {a}o", ":1"}},
	} {
		c := s.dial(late)
		clients.Go(func() {
			for {
				for _, step := range loop {
					if got := c.do(step[0]); got != step[1] {
						t.Errorf("%s: got %q, want %q", step[0], got, step[1])
						return
					}
				}
				select {
				case <-stop:
					return
				case <-time.After(20 * time.Millisecond):
				}
			}
		})
	}
	defer clients.Wait()
	defer close(stop)

	heal := s.inject("discard entries to %s group 0", late.ID())
	added, err := n.orders.AddGroup(t.Context(), []string{"n1"})
	if err != nil {
		t.Fatal(err)
	}
	a := shard.Slot([]byte("a"))
	cluster.Eventually(t, "a migration to the second group", func() error {
		_, err := n.orders.MoveSlots(t.Context(), []shard.Range{{a, a}}, added.Group, "a test")
		return err // until the group has a leader
	})
	cluster.Eventually(t, "its end", func() error {
		if n.routes.Owner(a) != added.Group {
			return fmt.Errorf("%v", n.cluster.Map().Migrations)
		}
		return nil
	})
	time.Sleep(100 * time.Millisecond)
	heal()
	time.Sleep(time.Second)
}
