//go:build long

package clients

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"raftkv/kv"
	"raftkv/tests/cluster"
)

// plain returns a client for each node that takes it for the one Redis server there is.
func plain(t *testing.T, c *cluster.Cluster) (all []*redis.Client) {
	for _, id := range c.IDs() {
		rdb := redis.NewClient(&redis.Options{Addr: c.At(id).Standalone})
		t.Cleanup(func() { rdb.Close() })
		all = append(all, rdb)
	}
	return all
}

// Clients that know nothing of clusters have all done by any node, whoever leads. Of four nodes one lacks each group.
func TestPlainClientsAtAnyNode(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 4, Groups: 3, Standalone: true, Flags: []string{cluster.Steady}})
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Patience)
	defer cancel()
	cluster.RunWithRetries(t, "balance", "off", "--addr", c.At(c.IDs()[0]).HTTP) // events may be lost when a leader changes
	all := plain(t, c)
	t.Run("pipelines and the whole key space", func(t *testing.T) {
		for _, rdb := range all {
			testPipeline(ctx, t, rdb, func() error { return rdb.FlushAll(ctx).Err() })
		}
	})
	t.Run("transactions and scripts", func(t *testing.T) { testCounters(ctx, t, all) })
	t.Run("queues", func(t *testing.T) { testQueues(ctx, t, all) })
	t.Run("clients that stop waiting", func(t *testing.T) { testLeaving(ctx, t, c, all) })
	t.Run("messages", func(t *testing.T) { testNews(ctx, t, all) })
}

// testPipeline has each command of a pipeline see what those before it did, and finds all keys.
func testPipeline(ctx context.Context, t *testing.T, rdb *redis.Client, flush func() error) {
	t.Helper()
	const keys, rounds = 50, 4
	if err := flush(); err != nil {
		t.Fatal(err)
	}
	pipe := rdb.Pipeline()
	for i := range keys * rounds {
		pipe.Append(ctx, fmt.Sprint("p:", i%keys), fmt.Sprint(i/keys))
		pipe.Get(ctx, fmt.Sprint("p:", i%keys))
	}
	results, err := pipe.Exec(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for i := range keys * rounds {
		if got, want := results[2*i+1].(*redis.StringCmd).Val(), "0123"[:i/keys+1]; got != want {
			t.Fatalf("p:%d is %q in round %d of the pipeline, want %q", i%keys, got, i/keys, want)
		}
	}
	if info := rdb.Info(ctx, "keyspace").Val(); !strings.Contains(info, fmt.Sprintf(":keys=%d,", keys)) {
		t.Errorf("of %d keys INFO says %q", keys, info)
	}
	seen := make(map[string]bool)
	scan := rdb.Scan(ctx, 0, "p:*", 7).Iterator()
	for key := range scan.Vals(ctx) {
		seen[key] = true
	}
	found, err := rdb.Keys(ctx, "p:*").Result()
	size, sizeErr := rdb.DBSize(ctx).Result()
	if err := errors.Join(scan.Err(), err, sizeErr); err != nil || len(seen) != keys || len(found) != keys || size != keys {
		t.Errorf("of %d keys SCAN finds %d, KEYS %d, DBSIZE %d: %v", keys, len(seen), len(found), size, err)
	}
	if err := flush(); err != nil {
		t.Fatal(err)
	}
	if n, err := rdb.DBSize(ctx).Result(); n != 0 || err != nil {
		t.Errorf("%d keys are left when it was emptied, %v", n, err)
	}
}

var increment = redis.NewScript("return redis.call('SET', KEYS[1], (redis.call('GET', KEYS[1]) or 0) + 1)")

// testCounters has clients of all nodes count together, in ways that lose something unless they are atomic.
func testCounters(ctx context.Context, t *testing.T, all []*redis.Client) {
	t.Helper()
	const clients, each = 2, 10
	keys := []string{"a", "b", "c", "d"} // of all groups
	var wait sync.WaitGroup
	for _, rdb := range all {
		for range clients {
			wait.Go(func() {
				for i := range each {
					key := keys[i%len(keys)]
					if err := increment.Run(ctx, rdb, []string{"script:" + key}).Err(); err != nil {
						t.Errorf("a script: %v", err)
					}
					if err := transact(ctx, rdb, "tx:"+key); err != nil {
						t.Errorf("a transaction: %v", err)
					}
				}
			})
		}
	}
	wait.Wait()
	for _, rdb := range all {
		for _, kind := range []string{"script:", "tx:"} {
			sum := 0
			for _, key := range keys {
				n, err := rdb.Get(ctx, kind+key).Int()
				if err != nil {
					t.Error(err)
				}
				sum += n
			}
			if want := len(all) * clients * each; sum != want {
				t.Errorf("%s was counted to %d, want %d", kind, sum, want)
			}
		}
	}
}

// transact adds 1 to a key by WATCH, MULTI and EXEC, until nobody else does meanwhile.
func transact(ctx context.Context, rdb *redis.Client, key string) error {
	for {
		err := rdb.Watch(ctx, func(tx *redis.Tx) error {
			n, err := tx.Get(ctx, key).Int()
			if err != nil && !errors.Is(err, redis.Nil) {
				return err
			}
			_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Set(ctx, key, n+1, 0).Err() })
			return err
		}, key)
		if !errors.Is(err, redis.TxFailedErr) {
			return err
		}
	}
}

// testNews has a client of each node hear, once, of messages and of changes by way of any.
func testNews(ctx context.Context, t *testing.T, all []*redis.Client) {
	t.Helper()
	if err := all[0].ConfigSet(ctx, "notify-keyspace-events", "E$").Err(); err != nil {
		t.Fatal(err)
	}
	var listeners []*redis.PubSub
	for _, rdb := range all {
		cluster.Eventually(t, "the setting at each node", func() error {
			is, err := rdb.ConfigGet(ctx, "notify-keyspace-events").Result()
			if err == nil && is["notify-keyspace-events"] != "$E" {
				err = fmt.Errorf("%v", is)
			}
			return err
		})
		s := rdb.Subscribe(ctx, "news", "__keyevent@0__:set")
		t.Cleanup(func() { s.Close() })
		for range 2 {
			if _, err := s.Receive(ctx); err != nil {
				t.Fatal(err)
			}
		}
		listeners = append(listeners, s)
	}
	const each = 10
	want := make(map[string]int)
	for i := range each {
		for at, rdb := range all {
			name := fmt.Sprint(at, " ", i)
			if err := errors.Join(rdb.Publish(ctx, "news", "said "+name).Err(), rdb.Set(ctx, "set "+name, "x", 0).Err()); err != nil {
				t.Fatal(err)
			}
			want["said "+name], want["set "+name] = 1, 1
		}
	}
	for at, s := range listeners {
		heard := make(map[string]int)
		for len(heard) < len(want) {
			m, err := s.ReceiveMessage(ctx)
			if err != nil {
				t.Fatalf("the client of node %d has heard %v: %v", at, heard, err)
			}
			if heard[m.Payload]++; heard[m.Payload] > want[m.Payload] {
				t.Errorf("the client of node %d has heard %q %d times", at, m.Payload, heard[m.Payload])
			}
		}
	}
}

// testQueues has workers at all nodes wait for jobs that come by way of any, and each job done once.
func testQueues(ctx context.Context, t *testing.T, all []*redis.Client) {
	t.Helper()
	const each = 40
	var done sync.Map
	var workers, askers sync.WaitGroup
	for _, rdb := range all {
		workers.Go(func() {
			for {
				job, err := rdb.BLPop(ctx, 0, "{q}urgent", "{q}jobs").Result()
				if err != nil {
					t.Errorf("a worker: %v", err)
					return
				}
				if job[1] == "end" {
					return
				}
				if _, twice := done.LoadOrStore(job[1], true); twice {
					t.Errorf("%s was done twice", job[1])
				}
				if err := rdb.LPush(ctx, "answer:"+job[1], "x").Err(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for at, rdb := range all {
		askers.Go(func() {
			for i := range each {
				job := fmt.Sprint(at, " ", i)
				if err := rdb.RPush(ctx, []string{"{q}urgent", "{q}jobs"}[i%2], job).Err(); err != nil {
					t.Error(err)
				}
				if err := rdb.BRPop(ctx, 0, "answer:"+job).Err(); err != nil {
					t.Errorf("the answer to %s: %v", job, err)
				}
			}
		})
	}
	askers.Wait()
	for _, rdb := range all {
		if err := rdb.RPush(ctx, "{q}jobs", "end").Err(); err != nil {
			t.Error(err)
		}
	}
	workers.Wait()

	// What there is comes at once, and whole.
	for i := range 30 {
		at, next := all[i%len(all)], all[(i+1)%len(all)]
		err := at.RPush(ctx, "there", i).Err()
		if got, popErr := next.Do(ctx, "BLPOP", "there", "0.001").Result(); fmt.Sprint(got) != fmt.Sprintf("[there %d]", i) {
			t.Errorf("element %d is there, and %v comes: %v", i, got, errors.Join(err, popErr))
			break
		}
	}
	for _, rdb := range all {
		rdb.ZAdd(ctx, "scores", redis.Z{Score: 1, Member: "a"}, redis.Z{Score: 2, Member: "b"}, redis.Z{Score: 3, Member: "c"})
		first, err := rdb.BZPopMin(ctx, time.Second, "scores").Result()
		rest, restErr := rdb.ZPopMin(ctx, "scores", 5).Result()
		if got := fmt.Sprint(first, rest); got != "&{{1 a} scores} [{2 b} {3 c}]" {
			t.Errorf("the scores are %s, %v", got, errors.Join(err, restErr))
		}
	}
}

// testLeaving has no element taken for a client that has gone, or that CLIENT UNBLOCK has answered.
func testLeaving(ctx context.Context, t *testing.T, c *cluster.Cluster, all []*redis.Client) {
	t.Helper()
	waiting := func(want bool) {
		t.Helper()
		cluster.Eventually(t, "clients that wait", func() error {
			some := false
			for _, rdb := range all {
				some = some || rdb.InfoMap(ctx, "clients").Item("Clients", "blocked_clients") != "0"
			}
			if some != want {
				return fmt.Errorf("some wait: %v", some)
			}
			return nil
		})
	}
	for i, id := range c.IDs() {
		worker := cluster.MustDial(t, c.At(id).Standalone)
		self, err := worker.Do("CLIENT", "ID")
		if err = errors.Join(err, worker.Send("BLPOP", "left", "0")); err != nil {
			t.Fatal(err)
		}
		waiting(true)
		n, err := all[i].ClientUnblockWithError(ctx, self.Int).Result()
		if r, bad := worker.Receive(); n != 1 || kv.ReplyError(r.Str).Code() != "UNBLOCKED" {
			t.Fatalf("%s has unblocked %d clients, with %q: %v", id, n, r.Str, errors.Join(err, bad))
		}
		if err := worker.Send("BLPOP", "left", "0"); err != nil {
			t.Fatal(err)
		}
		waiting(true)
		worker.Close()
		waiting(false)
	}
	if got, err := all[0].RPush(ctx, "left", "a").Result(); got != 1 || all[1].LPop(ctx, "left").Val() != "a" {
		t.Errorf("the element is gone: %v", err)
	}
}
