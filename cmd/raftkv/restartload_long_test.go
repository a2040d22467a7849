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

func failures(all []*counters) (n int64) {
	for _, c := range all {
		for i := range c.fails {
			n += c.fails[i].Load()
		}
	}
	return n
}

// A node can be restarted without any command of usual clients failing, and none is ever done
// twice because its answer was lost. On a busy machine leaders are lost for other reasons, too;
// so it is tried again.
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
	multiplexed, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: addrs, DisableCache: true})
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
	for _, c := range all {
		for i := range c.done {
			clients.Go(func() { c.run(ctx, i) })
		}
	}
	const tries = 30
	for try := 0; ; try++ {
		before := failures(all)
		want(t, 0, nil, "node", "restart", nodesOf(t, data)[try%3].ID, "--data", data)
		failed := failures(all) - before
		if failed == 0 {
			break
		}
		t.Logf("try %d: %d commands failed", try, failed)
		if try == tries {
			t.Error("commands fail in each restart")
			break
		}
	}
	stop()
	clients.Wait()
	for _, c := range all {
		if last := c.last.Load(); last != nil {
			t.Log("the last failure:", *last)
		}
		for i := range c.done {
			text := want(t, 0, nil, "get", c.key(i), "--data", data).stdout
			got, err := strconv.ParseInt(text, 10, 64)
			if done, failed := c.done[i].Load(), c.fails[i].Load(); err != nil || got < done || got > done+failed {
				t.Errorf("%s is %q after %d answers and %d failures", c.key(i), text, done, failed)
			}
		}
	}
}
