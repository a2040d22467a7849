//go:build long

package clients

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"raftkv/kv"
	"raftkv/tests/cluster"
)

// cached are clients that keep what they read, and a writer that counts in the same keys.
type cached struct {
	t       *testing.T
	keys    []string
	reader  rueidis.Client
	written []atomic.Int64 // the last value that was acknowledged, by key
	seen    []int64
	hits    int
}

func startCached(t *testing.T, c *cluster.Cluster) *cached {
	reader, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: c.RedisAddrs(), ClusterOption: rueidis.ClusterOption{ShardsRefreshInterval: time.Second}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(reader.Close)
	k := &cached{t: t, reader: reader}
	for i := range 12 {
		k.keys = append(k.keys, "cached:"+strconv.Itoa(i))
	}
	k.written, k.seen = make([]atomic.Int64, len(k.keys)), make([]int64, len(k.keys))
	return k
}

// write counts in all keys until ctx ends.
func (k *cached) write(ctx context.Context, c *cluster.Client) {
	for i := 0; ctx.Err() == nil; i++ {
		at := i % len(k.keys)
		next := k.written[at].Load() + 1
		if _, how := c.Do("SET", k.keys[at], strconv.FormatInt(next, 10)); how == cluster.Done {
			k.written[at].Store(next)
		}
	}
}

// read reads all keys, mostly from the cache, and fails if a value is older than one before.
func (k *cached) read(ctx context.Context) {
	for i, key := range k.keys {
		r := k.reader.DoCache(ctx, k.reader.B().Get().Key(key).Cache(), time.Minute)
		n, err := r.AsInt64()
		if err != nil {
			continue // the leader has died, or there is none yet
		}
		if r.IsCacheHit() {
			k.hits++
		}
		if n < k.seen[i] {
			k.t.Fatalf("%s is %d after it was %d; from the cache: %v", key, n, k.seen[i], r.IsCacheHit())
		}
		k.seen[i] = n
	}
}

// settle expects the cache to have the last values soon.
func (k *cached) settle(ctx context.Context) {
	cluster.Eventually(k.t, "the cache has the last values", func() error {
		k.read(ctx)
		for i := range k.keys {
			if written := k.written[i].Load(); k.seen[i] < written {
				return fmt.Errorf("%s is %d, and the cache goes on to say %d", k.keys[i], written, k.seen[i])
			}
		}
		return nil
	})
}

// A client's cache never goes back to an older value, and has the newest soon, though leaders die.
func testCache(t *testing.T, c *cluster.Cluster, failovers int) {
	k := startCached(t, c)
	ctx, cancel := context.WithTimeout(t.Context(), time.Duration(failovers)*cluster.Patience)
	defer cancel()
	for range failovers {
		writing, stop := context.WithCancel(ctx)
		var writer sync.WaitGroup
		writer.Go(func() {
			client := c.Client()
			defer client.Close()
			k.write(writing, client)
		})
		further := func() {
			for was := k.written[0].Load(); k.written[0].Load() < was+20; {
				if k.read(ctx); ctx.Err() != nil {
					t.Fatal("nothing is written any more")
				}
			}
		}
		further()
		leader := c.Leader()
		if err := c.Kill(leader); err != nil {
			t.Fatal(err)
		}
		further()
		stop()
		writer.Wait()
		k.settle(ctx)
		c.Launch(leader)
	}
	for until := time.Now().Add(cluster.Patience); ; { // leaders may still change
		before := k.hits
		if k.read(ctx); k.hits == before+len(k.keys) {
			return
		}
		if time.Now().After(until) {
			t.Fatalf("%d of %d reads were answered by the cache while nothing changed", k.hits-before, len(k.keys))
		}
	}
}

func TestCacheOverFailover(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 1})
	c.Eventually("a client forgets what it keeps when the leader changes", func() error { return forgets(t, c) })
	testCache(t, c, 1)
}

// forgets fails if a client is not told to forget everything when its node hands over the lead.
func forgets(t *testing.T, c *cluster.Cluster) error {
	leader := c.Leader()
	conn, err := cluster.Dial(c.At(leader).Redis)
	if err != nil {
		return err
	}
	defer conn.Close()
	for _, command := range []string{"HELLO 3", "CLIENT TRACKING ON", "GET who-leads"} {
		if reply, err := conn.Do(strings.Fields(command)...); err != nil || reply.Kind == kv.Error {
			return fmt.Errorf("%s: %s, %w", command, reply.Str, err)
		}
	}
	to := c.Followers()[0]
	if out, err := cluster.Run(t, "leader", "move", "--group", "1", "--to", to, "--data", c.Dir()); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	told, err := conn.Receive()
	if err != nil || len(told.Elems) != 2 || string(told.Elems[0].Str) != "invalidate" || told.Elems[1].Kind != kv.Nil {
		return fmt.Errorf("%s has handed over to %s, and said %+v, %w", leader, to, told, err)
	}
	return nil
}
