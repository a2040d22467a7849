package node

import (
	"fmt"
	"strings"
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
