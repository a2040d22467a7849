// Package groups runs clusters whose slots are shared by many groups: all clients
// must find all keys, whatever happens to the nodes.
package groups

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"raftkv/kv"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

const keys = 300

func key(i int) string { return fmt.Sprint("key:", i) }

// leadersOf returns which node leads each group, once all slots are served by
// groups with a leader.
func leadersOf(c *cluster.Cluster) map[uint32]string {
	leaders := make(map[uint32]string)
	c.Eventually("all slots served", func() error {
		status, err := c.Status()
		if err != nil {
			return err
		}
		served := 0
		for _, g := range status.Groups {
			if g.Leader == "" {
				return fmt.Errorf("group %d has no leader", g.ID)
			}
			leaders[g.ID] = g.Leader
			served += shard.SlotCount(g.Slots)
		}
		if served != shard.Slots {
			return fmt.Errorf("%d slots are served", served)
		}
		return nil
	})
	return leaders
}

// hops follows redirects for a key from a node, and returns how many there were.
func hops(addr, key string) (int, error) {
	for n := 0; n < 10; n++ {
		reply, err := cluster.DoAt(addr, "GET", key)
		switch {
		case err != nil:
			return n, err
		case reply.Kind != kv.Error:
			return n, nil
		case kv.ReplyError(reply.Str).Code() != "MOVED":
			return n, errors.New(string(reply.Str))
		}
		addr = strings.Fields(string(reply.Str))[2]
	}
	return 10, errors.New("redirects without end")
}

// checkRedirects sees that every key is found from every node in two hops.
func checkRedirects(t *testing.T, c *cluster.Cluster, nodes []string) {
	t.Helper()
	for _, id := range nodes {
		for i := range 40 {
			c.Eventually("the owner in two hops", func() error {
				n, err := hops(c.At(id).Redis, key(i))
				if err == nil && n > 2 {
					err = fmt.Errorf("%s from %s takes %d hops", key(i), id, n)
				}
				return err
			})
		}
	}
}

func write(t *testing.T, c *cluster.Cluster, value string) {
	t.Helper()
	client := c.Client()
	defer client.Close()
	for i := range keys {
		if _, err := client.Must("SET", key(i), value); err != nil {
			t.Fatal(err)
		}
	}
}

func check(t *testing.T, c *cluster.Cluster, value string) {
	t.Helper()
	client := c.Client()
	defer client.Close()
	for i := range keys {
		if reply, err := client.Must("GET", key(i)); err != nil || string(reply.Str) != value {
			t.Fatalf("%s is %q, want %q (%v)", key(i), reply.Str, value, err)
		}
	}
}

// goRedis returns a client that asks who leads soon after a leader's death: by
// itself it would believe for a minute what it knew.
func goRedis(t *testing.T, c *cluster.Cluster) *redis.ClusterClient {
	rdb := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.RedisAddrs(), DialerRetries: 1, ClusterStateReloadInterval: 500 * time.Millisecond})
	t.Cleanup(func() { rdb.Close() })
	return rdb
}
