//go:build long

package clients

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-redis/redis_rate/v10"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"raftkv/tests/cluster"
)

// Locks and limiters of Go's libraries, which are scripts, work unmodified.
func TestLocksAndLimiters(t *testing.T) {
	c := cluster.Shared(t)
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Patience)
	defer cancel()
	rdb := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.RedisAddrs()})
	defer rdb.Close()

	locks := redsync.New(goredis.NewPool(rdb))
	var holders, held atomic.Int32
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			lock := locks.NewMutex("lock", redsync.WithTries(1000), redsync.WithRetryDelay(2*time.Millisecond))
			for range 5 {
				if err := lock.LockContext(ctx); err != nil {
					t.Error(err)
					return
				}
				if n := holders.Add(1); n != 1 {
					t.Errorf("%d hold the lock", n)
				}
				held.Add(1)
				if ok, err := lock.ExtendContext(ctx); !ok || err != nil {
					t.Errorf("the lock cannot be extended: %v", err)
				}
				holders.Add(-1)
				if ok, err := lock.UnlockContext(ctx); !ok || err != nil {
					t.Errorf("the lock cannot be released: %v", err)
				}
			}
		})
	}
	all.Wait()
	if n := held.Load(); n != 40 {
		t.Errorf("the lock was held %d times", n)
	}

	limiter := redis_rate.NewLimiter(rdb)
	allowed := 0
	for i := range 15 {
		r, err := limiter.Allow(ctx, "user", redis_rate.PerHour(10))
		if err != nil {
			t.Fatal(err)
		}
		allowed += r.Allowed
		if want := max(9-i, 0); r.Remaining != want {
			t.Errorf("%d remain of 10 after %d", r.Remaining, i+1)
		}
	}
	if allowed != 10 {
		t.Errorf("%d were allowed, the limit is 10", allowed)
	}
}

// A script that was loaded on one node is known to all, and stays so when they are killed.
func TestLoadedScripts(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Flags: []string{cluster.Steady}})
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Patience)
	defer cancel()
	at := func(id string) *redis.Client {
		client := redis.NewClient(&redis.Options{Addr: c.At(id).Redis})
		t.Cleanup(func() { client.Close() })
		return client
	}
	ids := c.IDs()
	sha, err := at(ids[0]).ScriptLoad(ctx, "return redis.call('incr', KEYS[1])").Result()
	if err != nil {
		t.Fatal(err)
	}
	known := func() {
		t.Helper()
		for _, id := range ids {
			if found, err := at(id).ScriptExists(ctx, sha, strings.Repeat("0", 40)).Result(); err != nil || !slices.Equal(found, []bool{true, false}) {
				t.Errorf("%s knows %v, %v", id, found, err)
			}
		}
	}
	known()
	c.KillAll()
	c.StartAll()
	known()
	rdb := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.RedisAddrs()})
	defer rdb.Close()
	for i := range 20 {
		if n, err := rdb.EvalSha(ctx, sha, []string{fmt.Sprint("k", i)}).Int(); err != nil || n != 1 {
			t.Errorf("k%d: %d, %v", i, n, err)
		}
	}
	if err := at(ids[1]).ScriptFlush(ctx).Err(); err != nil {
		t.Fatal(err)
	}
	if found, err := at(ids[1]).ScriptExists(ctx, sha).Result(); err != nil || found[0] {
		t.Errorf("the script is known where all were forgotten: %v, %v", found, err)
	}
	cluster.Eventually(t, "that the others forget it", func() error {
		for _, id := range ids {
			if found, err := at(id).ScriptExists(ctx, sha).Result(); err != nil || found[0] {
				return fmt.Errorf("%s knows it, %v", id, err)
			}
		}
		return nil
	})
}
