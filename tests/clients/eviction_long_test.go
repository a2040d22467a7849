//go:build long

package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/tests/cluster"
	"raftkv/tests/realredis"
)

// cacheLimit is the memory of a cache that is smaller than what its users ask for.
const cacheLimit = 4 << 20

// A node whose memory is full lets go of the keys that are needed least, as Redis does: also when clients
// read from other nodes than the one that chooses.
func TestEviction(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	c := cluster.Start(t, cluster.Options{Flags: []string{cluster.Steady, "--advertise-replicas", fmt.Sprint("--max-memory=", cacheLimit), "--max-memory-policy=allkeys-lru"}})
	ours := redis.NewClusterClient(&redis.ClusterOptions{Addrs: c.RedisAddrs(), RouteRandomly: true, MaxRedirects: 20})
	defer ours.Close()
	socket := realredis.Start(t)
	theirs := redis.NewClient(&redis.Options{Network: "unix", Addr: socket})
	defer theirs.Close()
	empty := infoNumber(t, theirs.Info(ctx, "memory").Val(), "used_memory")
	if err := errors.Join(theirs.ConfigSet(ctx, "maxmemory", strconv.Itoa(empty+cacheLimit)).Err(), theirs.ConfigSet(ctx, "maxmemory-policy", "allkeys-lru").Err()); err != nil {
		t.Fatal(err)
	}
	leader := redis.NewClient(&redis.Options{Addr: c.At(c.Leader()).Redis})
	defer leader.Close()
	if err := leader.ConfigSet(ctx, "notify-keyspace-events", "Ee").Err(); err != nil {
		t.Fatal(err)
	}
	heard := leader.Subscribe(ctx, "__keyevent@0__:evicted")
	defer heard.Close()
	if _, err := heard.Receive(ctx); err != nil {
		t.Fatal(err)
	}

	watch := func() {
		const round = 200 * 1000 // bytes: all are admitted while there is any room
		if used := infoNumber(t, leader.Info(ctx, "memory").Val(), "used_memory_dataset"); used > cacheLimit+round {
			t.Errorf("%d bytes are used, and the limit is %d", used, cacheLimit)
		}
	}
	mine, redisHas := hitRate(ctx, t, ours, watch), hitRate(ctx, t, theirs, func() {})
	t.Logf("hits: %.3f, and %.3f of redis-server", mine, redisHas)
	if mine < redisHas-0.04 {
		t.Errorf("%.3f of the reads found their key, and %.3f with redis-server", mine, redisHas)
	}
	if n := infoNumber(t, leader.Info(ctx, "stats").Val(), "evicted_keys"); n == 0 {
		t.Error("INFO tells of no evicted keys")
	}
	if m, err := heard.ReceiveMessage(ctx); err != nil || !strings.HasPrefix(m.Payload, "cached:") {
		t.Errorf("evicted: %v, %v", m, err)
	}
	sameDigests(t, c)

	if err := leader.ConfigSet(ctx, "maxmemory-policy", "allkeys-lfu").Err(); err != nil {
		t.Fatal(err)
	}
	c.Eventually("how often a key was used", func() error {
		err := leader.Set(ctx, "often", 1, 0).Err()
		if n, bad := leader.ObjectFreq(ctx, "often").Result(); n == 0 {
			return errors.Join(errors.New("never"), err, bad)
		}
		return nil
	})

	// What may not go stays, and then there is no room.
	if err := leader.ConfigSet(ctx, "maxmemory-policy", "volatile-ttl").Err(); err != nil {
		t.Fatal(err)
	}
	value, err := strings.Repeat("v", 100_000), error(nil)
	for i := 0; i < 2*cacheLimit/len(value) && err == nil; i++ {
		err = ours.Set(ctx, fmt.Sprint("kept:", i), value, 0).Err()
	}
	if err == nil || !strings.HasPrefix(err.Error(), "OOM") {
		t.Fatalf("no key may go, and yet there is room: %v", err)
	}
	if is := leader.ConfigGet(ctx, "maxmemory-policy").Val()["maxmemory-policy"]; is != "volatile-ttl" {
		t.Errorf("the policy is %s", is)
	}
}

// hitRate is a cache's load: it reads keys of which a few are asked for often, and writes those that are missing.
func hitRate(ctx context.Context, t *testing.T, rdb redis.Cmdable, look func()) float64 {
	t.Helper()
	const rounds, together = 150, 200
	keys := rand.NewZipf(rand.New(rand.NewSource(1)), 1.1, 10, 15_000)
	value, hits, reads := strings.Repeat("v", 700), 0, 0
	for round := range rounds {
		asked, reading := make(map[string]*redis.StringCmd), rdb.Pipeline()
		for range together {
			key := fmt.Sprint("cached:", keys.Uint64())
			asked[key] = reading.Get(ctx, key)
		}
		if _, err := reading.Exec(ctx); err != nil && !errors.Is(err, redis.Nil) {
			t.Fatal(err)
		}
		writing := rdb.Pipeline()
		for key, got := range asked {
			if got.Err() != nil {
				writing.Set(ctx, key, value, 0)
			}
			if round > rounds/2 {
				reads++
				if got.Err() == nil {
					hits++
				}
			}
		}
		if _, err := writing.Exec(ctx); err != nil {
			t.Fatal(err)
		}
		look()
	}
	return float64(hits) / float64(reads)
}

func infoNumber(t *testing.T, info, name string) int {
	t.Helper()
	found := regexp.MustCompile(`(?m)^` + name + `:(\d+)`).FindStringSubmatch(info)
	if found == nil {
		t.Fatalf("INFO has no %s: %s", name, info)
	}
	n, _ := strconv.Atoi(found[1])
	return n
}

// sameDigests waits until all copies of all groups are the same.
func sameDigests(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	cluster.Eventually(t, "equal copies", func() error {
		seen := make(map[string]string)
		for _, id := range c.IDs() {
			answer, err := http.Get("http://" + c.At(id).HTTP + "/v1/digest")
			if err != nil {
				return err
			}
			defer answer.Body.Close()
			var d wire.Digest
			if err := json.NewDecoder(answer.Body).Decode(&d); err != nil {
				return err
			}
			for _, g := range d.Groups {
				if g.Group != shard.Controller {
					seen[fmt.Sprint(g.Group, g.Index, g.Sum)] = id
				}
			}
		}
		if len(seen) != 1 {
			return fmt.Errorf("they differ: %v", seen)
		}
		return nil
	})
}
