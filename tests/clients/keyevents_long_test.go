//go:build long

package clients

import (
	"context"
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"raftkv/tests/cluster"
)

// testKeyEvents has a client at each node listen to what happens to keys, as clients of a Redis
// Cluster do, and expects each event once among them all. The setting is that of all nodes.
func testKeyEvents(ctx context.Context, t *testing.T, c *cluster.Cluster, rdb *redis.ClusterClient) {
	t.Helper()
	const keys = 60
	events := make(chan string, keys)
	for i, addr := range c.RedisAddrs() {
		one := redis.NewClient(&redis.Options{Addr: addr})
		defer one.Close()
		if i == 0 {
			if err := one.ConfigSet(ctx, "notify-keyspace-events", "E$").Err(); err != nil {
				t.Fatal(err)
			}
			defer one.ConfigSet(context.WithoutCancel(ctx), "notify-keyspace-events", "")
		}
		cluster.Eventually(t, "the setting at each node", func() error {
			is, err := one.ConfigGet(ctx, "notify-keyspace-events").Result()
			if err == nil && is["notify-keyspace-events"] != "$E" {
				err = fmt.Errorf("%s has %v", addr, is)
			}
			return err
		})
		s := one.Subscribe(ctx, "__keyevent@0__:set")
		defer s.Close()
		if _, err := s.Receive(ctx); err != nil {
			t.Fatal(err)
		}
		go func() {
			for m := range s.Channel() {
				select {
				case events <- m.Payload:
				case <-ctx.Done():
				}
			}
		}()
	}
	seen := make(map[string]int)
	for i := 0; len(seen) < keys; i++ { // SETNX, as a client that gets no answer tries again
		if err := rdb.SetNX(ctx, fmt.Sprint("event:", i), i, 0).Err(); err != nil {
			t.Fatalf("%v; %d events have come of %d writes", err, len(seen), i)
		}
		for more := true; more; {
			select {
			case key := <-events:
				if seen[key]++; seen[key] > 1 {
					t.Errorf("%s was told %d times", key, seen[key])
				}
			default:
				more = false
			}
		}
	}
}
