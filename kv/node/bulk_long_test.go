//go:build long

package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/replication/forward"
)

// A follower gets all replies to a batch of writes, even if they do not fit into one response.
func TestLargeRepliesReachAFollower(t *testing.T) { inVirtualTime(t, testLargeRepliesReachAFollower) }

func testLargeRepliesReachAFollower(t *testing.T) {
	c := openStandalone(t, 2, func(*Config) {})
	value := strings.Repeat("v", limits.DefaultMaxValue)
	c.do(c.all["n1"], "SET", "k", value)
	_, replies := c.pipeline("n2", slices.Repeat([][]string{{"SET", "k", "other", "NX", "GET"}}, forward.MaxReplyBytes/len(value)+2)...)
	for i, r := range replies {
		if string(r.Str) != value {
			t.Errorf("reply %d is %.200s", i, r.Str)
		}
	}
}

// A burst of the largest messages reaches a subscriber at another node that reads only afterwards.
func TestLargestMessagesAreDelivered(t *testing.T) { inVirtualTime(t, testLargestMessagesAreDelivered) }

func testLargestMessagesAreDelivered(t *testing.T) {
	const burst = 4
	c := openStandalone(t, 2, func(*Config) {})
	subscriber, _ := c.pipeline("n2", []string{"SUBSCRIBE", "c"})
	c.pipeline("n1", slices.Repeat([][]string{{"PUBLISH", "c", strings.Repeat("m", limits.DefaultMaxValue)}}, burst)...)
	c.do(c.all["n2"], "SET", "time", "passes")
	for i := range burst {
		if r, err := subscriber.Receive(); err != nil || len(r.Elems) != 3 {
			t.Fatalf("message %d: %v", i, err)
		}
	}
}

// Large writes that are admitted at the same time, by any node, do not together exceed the memory limit.
func TestConcurrentWritesRespectMemory(t *testing.T) {
	for name, script := range map[string]string{
		"producers": "return redis.call('set', KEYS[1], ARGV[1])",
		"workers":   "redis.call('del', KEYS[1]) return redis.call('set', KEYS[1], ARGV[1])",
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) { testConcurrentWritesRespectMemory(t, script) })
		})
	}
}

func testConcurrentWritesRespectMemory(t *testing.T, script string) {
	const limit, size, writers = 4 << 20, 1200 << 10, 8
	c := openStandalone(t, 2, func(config *Config) { config.MaxMemory, config.Faults = limit, true })
	for i := range writers {
		c.do(c.all["n1"], "SET", fmt.Sprint(i), "small")
	}
	if _, err := c.all["n1"].faults.Fault(t.Context(), "delay n1 n2 20ms", false); err != nil { // all arrive before one commits
		t.Fatal(err)
	}
	value := strings.Repeat("v", size)
	var all sync.WaitGroup
	for i := range writers {
		command := []string{"SET", fmt.Sprint(i), value}
		if i%4 > 1 {
			command = []string{"EVAL", script, "1", fmt.Sprint(i), value}
		}
		all.Go(func() {
			if _, r := c.pipeline(fmt.Sprint("n", 1+i%2), command); r[0].Kind == kv.Error && kv.ReplyError(r[0].Str).Code() != "OOM" {
				t.Errorf("%s", r[0].Str)
			}
		})
	}
	all.Wait()
	if used := c.all["n1"].StateMemory(); used > limit || used < 2*size {
		t.Errorf("%d bytes are used of %d", used, limit)
	}
}
