//go:build long

package groups

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"raftkv/shard"
	"raftkv/tests/cluster"
)

// Eight groups on five nodes: leaders are spread, the usual clients find all keys,
// a dead node's groups go on elsewhere, and a restart of all resumes everything.
func TestEightGroupsOnFiveNodes(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 5, Groups: 8})
	var leaders map[uint32]string
	c.Eventually("leaders on all nodes", func() error { // the balancer sees to it after an election
		leaders = leadersOf(c)
		share := make(map[string]int)
		for group, node := range leaders {
			if group != shard.Controller {
				share[node]++
			}
		}
		for _, id := range c.IDs() {
			if share[id] < 1 || share[id] > 2 {
				return fmt.Errorf("%s leads %d of 8 groups on 5 nodes", id, share[id])
			}
		}
		return nil
	})

	ctx, cancel := context.WithTimeout(context.Background(), 4*cluster.Patience)
	defer cancel()
	rdb := goRedis(t, c)
	for i := range keys {
		c.Eventually("a write by go-redis", func() error { return rdb.Set(ctx, key(i), "go-redis", 0).Err() })
	}
	c.Eventually("all keys at the masters", func() error { // whoever is one may change meanwhile
		var size, scanned atomic.Int64
		var seen sync.Map // leaders have just changed, so keys may come twice
		err := rdb.ForEachMaster(ctx, func(ctx context.Context, node *redis.Client) error {
			n, err := node.DBSize(ctx).Result()
			size.Add(n)
			for key := range node.Scan(ctx, 0, "key:*", 7).Iterator().Vals(ctx) {
				if _, twice := seen.LoadOrStore(key, true); !twice {
					scanned.Add(1)
				}
			}
			return err
		})
		if err != nil || size.Load() != keys || scanned.Load() != keys {
			return fmt.Errorf("all masters have %d keys, and show %d, of %d: %v", size.Load(), scanned.Load(), keys, err)
		}
		return nil
	})
	for _, id := range c.IDs() {
		c.Eventually("redis-cli --cluster check "+id, func() error {
			out, err := exec.CommandContext(ctx, "redis-cli", "--cluster", "check", c.At(id).Redis).CombinedOutput()
			if err != nil || !strings.Contains(string(out), "[OK] All nodes agree about slots configuration.") ||
				!strings.Contains(string(out), "[OK] All 16384 slots covered.") {
				return fmt.Errorf("%v\n%s", err, out)
			}
			return nil
		})
	}
	checkRedirects(t, c, c.IDs())

	victim := leaders[1]
	if err := c.Kill(victim); err != nil {
		t.Fatal(err)
	}
	write(t, c, "after the death of "+victim)
	for i := range keys {
		// go-redis finds the new leaders by itself.
		c.Eventually("a write by go-redis", func() error { return rdb.Set(ctx, key(i), "go-redis again", 0).Err() })
	}
	var others []string
	for _, id := range c.IDs() {
		if id != victim {
			others = append(others, id)
		}
	}
	checkRedirects(t, c, others)
	c.StartAll()
	check(t, c, "go-redis again")

	c.KillAll()
	c.StartAll()
	leadersOf(c)
	check(t, c, "go-redis again")
	checkRedirects(t, c, c.IDs())

	c.Eventually("no key after FLUSHALL on all masters", func() error {
		err := rdb.ForEachMaster(ctx, func(ctx context.Context, node *redis.Client) error { return node.FlushAll(ctx).Err() })
		if err != nil {
			return err
		}
		if err := rdb.Get(ctx, key(1)).Err(); !errors.Is(err, redis.Nil) {
			return fmt.Errorf("a key is there, %v", err)
		}
		return nil
	})
}
