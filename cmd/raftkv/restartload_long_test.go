//go:build long

package main

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"

	"raftkv/kv/client"
	"raftkv/tests/cluster"
)

// counters increment keys at a steady pace, each goroutine its own, and know what they must be.
type counters struct {
	name  string
	incr  func(ctx context.Context, key string) error
	done  [3]atomic.Int64
	fails [3]atomic.Int64
	last  atomic.Pointer[string] // failure
}

func (c *counters) key(i int) string { return fmt.Sprint(c.name, ":", i) }

func (c *counters) run(ctx context.Context, i int) {
	pace := time.NewTicker(20 * time.Millisecond)
	defer pace.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-pace.C:
		}
		if err := c.incr(context.Background(), c.key(i)); err != nil {
			c.fails[i].Add(1)
			text := c.key(i) + ": " + err.Error()
			c.last.Store(&text)
			continue
		}
		c.done[i].Add(1)
	}
}

// takeFailures returns the last failure of each client since the previous call.
func takeFailures(all []*counters) (failures []string) {
	for _, c := range all {
		last := c.last.Swap(nil)
		if last != nil {
			failures = append(failures, *last)
		}
	}
	return failures
}

// awaitReplies waits for one more increment of each key, so that all earlier commands have ended.
func awaitReplies(t *testing.T, all []*counters) {
	for _, c := range all {
		for i := range c.done {
			before := c.done[i].Load()
			cluster.Eventually(t, "an increment", func() error {
				if c.done[i].Load() == before {
					return fmt.Errorf("%s stays at %d", c.key(i), before)
				}
				return nil
			})
		}
	}
}

// A node can be restarted without any command of usual clients failing, and none is ever done
// twice because its answer was lost.
func TestRestartLosesNoCommand(t *testing.T) {
	instrumentNodes(t)
	data, ports := newFolder(t, 3)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	var addrs []string
	for _, n := range nodesOf(t, data) {
		addrs = append(addrs, n.Redis)
	}
	pooled := redis.NewClusterClient(&redis.ClusterOptions{Addrs: addrs})
	defer pooled.Close()
	// Without AlwaysPipelining, rueidis notices a closed idle connection only by a failed command; see docs/reference/operations.md.
	multiplexed, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: addrs, DisableCache: true, AlwaysPipelining: true})
	if err != nil {
		t.Fatal(err)
	}
	defer multiplexed.Close()
	own, err := client.New(client.Options{Addrs: addrs})
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	all := []*counters{
		{name: "go-redis", incr: func(ctx context.Context, key string) error { return pooled.Incr(ctx, key).Err() }},
		{name: "rueidis", incr: func(ctx context.Context, key string) error {
			return multiplexed.Do(ctx, multiplexed.B().Incr().Key(key).Build()).Error()
		}},
		{name: "kv/client", incr: func(ctx context.Context, key string) error {
			_, err := own.Do(ctx, "INCR", key)
			return err
		}},
	}
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for _, c := range all {
		for i := range c.done {
			clients.Go(func() { c.run(ctx, i) })
		}
	}
	cluster.RetryIfStalled(t, func() error {
		leader := leaderOfKey(t, data, all[0].key(0))
		awaitReplies(t, all)
		takeFailures(all)
		want(t, 0, nil, "node", "restart", leader.ID, "--data", data)
		awaitReplies(t, all)
		failed := takeFailures(all)
		if len(failed) > 0 {
			return fmt.Errorf("commands failed while %s restarted: %q", leader.ID, failed)
		}
		return nil
	})
	stop()
	clients.Wait()
	for _, c := range all {
		for i := range c.done {
			text := want(t, 0, nil, "get", c.key(i), "--data", data).stdout
			got, err := strconv.ParseInt(text, 10, 64)
			if done, failed := c.done[i].Load(), c.fails[i].Load(); err != nil || got < done || got > done+failed {
				t.Errorf("%s is %q after %d answers and %d failures", c.key(i), text, done, failed)
			}
		}
	}
}
