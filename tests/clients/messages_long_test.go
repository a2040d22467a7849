//go:build long

package clients

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	"raftkv/tests/cluster"
)

// testMessages has a client at each node listen, and each hear what is published at any of them.
func testMessages(ctx context.Context, t *testing.T, c *cluster.Cluster, protocol int) {
	t.Helper()
	var subscribers []*redis.PubSub
	var publishers []*redis.Client
	for _, addr := range c.RedisAddrs() {
		rdb := redis.NewClient(&redis.Options{Addr: addr, Protocol: protocol})
		defer rdb.Close()
		publishers = append(publishers, rdb)
		s := rdb.Subscribe(ctx, "news")
		defer s.Close()
		if err := s.SSubscribe(ctx, "shard"); err != nil {
			t.Fatal(err)
		}
		for range 2 { // both replies
			if _, err := s.Receive(ctx); err != nil {
				t.Fatal(err)
			}
		}
		subscribers = append(subscribers, s)
	}
	const each = 50
	for i := range each {
		for n, rdb := range publishers {
			if i%2 == 0 {
				if heard, err := rdb.Publish(ctx, "news", fmt.Sprint(n, " ", i)).Result(); err != nil || heard != 1 {
					t.Fatalf("PUBLISH: %d, %v", heard, err)
				}
			} else if heard, err := rdb.SPublish(ctx, "shard", fmt.Sprint(n, " ", i)).Result(); err != nil || heard != 1 {
				t.Fatalf("SPUBLISH: %d, %v", heard, err)
			}
		}
	}
	for at, s := range subscribers {
		heard := make([][]int, len(publishers))
		for range each * len(publishers) {
			m, err := s.ReceiveMessage(ctx)
			if err != nil {
				t.Fatalf("node %d has heard %v: %v", at, heard, err)
			}
			var n, i int
			if _, err := fmt.Sscan(m.Payload, &n, &i); err != nil {
				t.Fatal(err)
			}
			heard[n] = append(heard[n], i)
		}
		for n, all := range heard {
			if len(all) != each || !slices.IsSorted(all) {
				t.Errorf("node %d has heard of node %d: %v", at, n, all)
			}
		}
	}
}
