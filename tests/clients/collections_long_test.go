//go:build long

package clients

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"raftkv/tests/cluster"
)

func TestCollections(t *testing.T) {
	c := cluster.Shared(t)
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Patience)
	defer cancel()
	rdb := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.RedisAddrs(), PoolSize: 20, MaxRedirects: 20})
	defer rdb.Close()
	for _, key := range []string{"user", "{q}jobs", "{q}doing", "{q}later", "tags"} {
		if err := rdb.Del(ctx, key).Err(); err != nil {
			t.Fatal(err)
		}
	}
	rdb.HSet(ctx, "user", "name", "Ada", "visits", 1)
	rdb.HIncrBy(ctx, "user", "visits", 41)
	rdb.SAdd(ctx, "tags", "go", "raft", "go")
	rdb.ZAdd(ctx, "{q}later", redis.Z{Score: 2.5, Member: "b"}, redis.Z{Score: -1, Member: "a"})
	for what, got := range map[string][2]any{
		"hash":       {rdb.HGetAll(ctx, "user").Val(), map[string]string{"name": "Ada", "visits": "42"}},
		"set":        {rdb.SCard(ctx, "tags").Val(), 2},
		"sorted set": {rdb.ZRangeWithScores(ctx, "{q}later", 0, -1).Val(), "[{-1 a} {2.5 b}]"},
		"wrong type": {rdb.LPush(ctx, "user", "x").Err(), "WRONGTYPE Operation against a key holding the wrong kind of value"},
	} {
		if fmt.Sprint(got[0]) != fmt.Sprint(got[1]) {
			t.Errorf("%s: %v, want %v", what, got[0], got[1])
		}
	}

	// Fields expire though nobody writes, and the key goes with the last one.
	rdb.HPExpire(ctx, "user", 20*time.Millisecond, "name")
	c.Eventually("a field expires", func() error { return printsAs(rdb.HKeys(ctx, "user").Val(), "[visits]") })
	rdb.Eval(ctx, "return redis.call('hpexpire', KEYS[1], 20, 'fields', 1, 'visits')", []string{"user"})
	c.Eventually("the last field expires", func() error { return printsAs(rdb.Exists(ctx, "user").Val(), "0") })

	// Workers are served in the order in which they came.
	const workers = 5
	var got [workers]chan string
	for i := range got {
		got[i] = make(chan string, 1)
		go func() {
			reply, err := rdb.BLPop(ctx, 0, "{q}urgent", "{q}jobs").Result()
			got[i] <- fmt.Sprint(strings.Join(reply, " "), err)
		}()
		c.Eventually("a worker waits", func() error { return blocked(ctx, rdb, i+1) })
	}
	rdb.RPush(ctx, "{q}jobs", "job0", "job1")
	for i, want := range []string{"{q}jobs job0", "{q}jobs job1"} {
		if reply := <-got[i]; reply != want+"<nil>" {
			t.Errorf("worker %d got %s, want %s", i, reply, want)
		}
	}
	rdb.TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.RPush(ctx, "{q}jobs", "job2")
		p.RPush(ctx, "{q}urgent", "job3")
		return nil
	})
	rdb.LPush(ctx, "{q}urgent", "job4")
	for i := 2; i < workers; i++ {
		if reply := <-got[i]; !strings.HasSuffix(reply, "<nil>") {
			t.Errorf("worker %d got %s", i, reply)
		}
	}
	start := time.Now()
	if err := rdb.BLMove(ctx, "{q}jobs", "{q}doing", "left", "right", 100*time.Millisecond).Err(); err != redis.Nil || time.Since(start) < 90*time.Millisecond { //nolint:errorlint // the client returns it bare
		t.Errorf("BLMOVE from an empty list: %v after %v", err, time.Since(start))
	}
}

func printsAs(got any, want string) error {
	if fmt.Sprint(got) != want {
		return fmt.Errorf("%v, not %s", got, want)
	}
	return nil
}

// blocked fails unless so many clients wait.
func blocked(ctx context.Context, rdb *redis.ClusterClient, want int) error {
	var n atomic.Int64
	err := rdb.ForEachMaster(ctx, func(ctx context.Context, node *redis.Client) error {
		is, err := node.Info(ctx, "clients").Result()
		var one int
		if _, rest, found := strings.Cut(is, "blocked_clients:"); found {
			_, err = fmt.Sscan(rest, &one)
		}
		n.Add(int64(one))
		return err
	})
	if err == nil && int(n.Load()) != want {
		err = fmt.Errorf("%d clients wait, not %d", n.Load(), want)
	}
	return err
}
