//go:build long

package clients

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"raftkv/kv/client"
	"raftkv/tests/cluster"
)

// Programs that select a database, as by redis://host:port/1, have it for themselves at any node, also while leaders
// die. All its keys are in one slot, and those that come and go disturb no transaction or script.
func TestDatabases(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Standalone: true, Flags: []string{cluster.Steady}})
	ctx, cancel := context.WithTimeout(context.Background(), 2*cluster.Patience)
	defer cancel()
	open := func(db int) (all []*redis.Client) {
		for _, id := range c.IDs() {
			rdb := redis.NewClient(&redis.Options{Addr: c.At(id).Standalone, DB: db, MaxRetries: 50, MaxRetryBackoff: 100 * time.Millisecond})
			t.Cleanup(func() { rdb.Close() })
			all = append(all, rdb)
		}
		return all
	}
	zero, one := open(0), open(1)
	if err := errors.Join(zero[0].Set(ctx, "mine", "0", 0).Err(), zero[1].RPush(ctx, "jobs", "0").Err()); err != nil {
		t.Fatal(err)
	}
	t.Run("pipelines and the whole key space", func(t *testing.T) {
		for _, rdb := range one {
			if err := rdb.FlushDB(ctx).Err(); err != nil {
				t.Fatal(err)
			}
			testPipeline(ctx, t, rdb, func() error { return rdb.FlushDB(ctx).Err() })
		}
	})
	t.Run("queues", func(t *testing.T) { testQueue(ctx, t, one) })
	t.Run("transactions and scripts", func(t *testing.T) {
		going, stop := context.WithCancel(ctx)
		var churn sync.WaitGroup
		churn.Go(func() {
			for i := 0; going.Err() == nil; i++ {
				p := one[i%3].Pipeline()
				for n := range 20 {
					p.Set(ctx, fmt.Sprint("session", n), "x", 0)
					p.Del(ctx, fmt.Sprint("session", n))
				}
				if _, err := p.Exec(ctx); err != nil {
					t.Error(err)
				}
				time.Sleep(cluster.ThinkTime)
			}
		})
		testCounters(ctx, t, one)
		stop()
		churn.Wait()
	})
	t.Run("exactly once", func(t *testing.T) { testSessionsInDatabase(ctx, t, c, one[0]) })
	t.Run("leaders die", func(t *testing.T) { testDatabaseOutlivesLeaders(ctx, t, c, one) })
	if got := errors.Join(zero[2].Get(ctx, "mine").Err(), zero[2].LIndex(ctx, "jobs", 0).Err()); got != nil || zero[2].DBSize(ctx).Val() != 2 {
		t.Errorf("database 0 has %v: %v", zero[2].Keys(ctx, "*"), got)
	}
}

// testQueue has workers of all nodes take jobs, and all of them hear of that.
func testQueue(ctx context.Context, t *testing.T, all []*redis.Client) {
	if err := all[0].ConfigSet(ctx, "notify-keyspace-events", "El").Err(); err != nil {
		t.Fatal(err)
	}
	heard := all[0].Subscribe(ctx, "__keyevent@1__:rpush")
	defer heard.Close()
	if _, err := heard.Receive(ctx); err != nil {
		t.Fatal(err)
	}
	const jobs = 30
	done := make(chan string, jobs)
	var workers sync.WaitGroup
	for _, rdb := range all {
		workers.Go(func() {
			for {
				got, err := rdb.BLPop(ctx, 0, "urgent", "jobs").Result()
				if err != nil || got[1] == "end" {
					if err != nil {
						t.Error(err)
					}
					return
				}
				done <- strings.Join(got, " ")
			}
		})
	}
	var want, got []string
	for i := range jobs {
		if err := all[i%3].RPush(ctx, "jobs", i).Err(); err != nil {
			t.Fatal(err)
		}
		want = append(want, fmt.Sprint("jobs ", i))
	}
	for range jobs {
		got = append(got, <-done)
	}
	slices.Sort(want)
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("workers got %q", got)
	}
	if m, err := heard.ReceiveMessage(ctx); err != nil || m.Payload != "jobs" {
		t.Errorf("an event tells of %v, %v", m, err)
	}
	for range all {
		all[0].RPush(ctx, "urgent", "end")
	}
	workers.Wait()
}

// testSessionsInDatabase has a client write many keys at a time, which would be in different slots of database 0.
func testSessionsInDatabase(ctx context.Context, t *testing.T, c *cluster.Cluster, rdb *redis.Client) {
	if err := rdb.FlushDB(ctx).Err(); err != nil {
		t.Fatal(err)
	}
	keys, err := client.New(client.Options{Addrs: c.RedisAddrs(), Database: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer keys.Close()
	const many, each = 20, 5
	var writers sync.WaitGroup
	for i := range many {
		writers.Go(func() {
			for range each {
				if _, err := keys.Do(ctx, "INCR", fmt.Sprintf("n%02d", i)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
	var got []string
	for l, err := range keys.List(ctx, "n", client.ListOptions{Values: true}) {
		if err != nil {
			t.Fatal(err)
		}
		if got = append(got, l.Key); l.Value != strconv.Itoa(each) {
			t.Errorf("%s is %s, want %d", l.Key, l.Value, each)
		}
	}
	if len(got) != many || !slices.IsSorted(got) {
		t.Errorf("it lists %q", got)
	}
}

// testDatabaseOutlivesLeaders writes while the leader is killed, twice.
func testDatabaseOutlivesLeaders(ctx context.Context, t *testing.T, c *cluster.Cluster, all []*redis.Client) {
	if err := all[0].FlushDB(ctx).Err(); err != nil {
		t.Fatal(err)
	}
	const each = 60
	var writers sync.WaitGroup
	half := make(chan struct{}, len(all))
	for at, rdb := range all {
		writers.Go(func() {
			for i := range each {
				if i == each/2 {
					half <- struct{}{}
				}
				// The same write again does no harm. Its node may be the one that is killed.
				cluster.Eventually(t, "a write", func() error { return rdb.HSet(ctx, fmt.Sprint("h", at), i, i).Err() })
			}
		})
	}
	for range 2 {
		leader := c.Leader()
		c.Kill(leader)
		c.Launch(leader)
		<-half
	}
	writers.Wait()
	for at := range all {
		cluster.Eventually(t, "all that was written", func() error {
			n, err := all[(at+1)%3].HLen(ctx, fmt.Sprint("h", at)).Result()
			if err == nil && n != each {
				err = fmt.Errorf("%d fields of %d", n, each)
			}
			return err
		})
	}
	cluster.Eventually(t, "the size", func() error {
		if n, err := all[0].DBSize(ctx).Result(); n != 3 || err != nil {
			return fmt.Errorf("%d keys, %w", n, err)
		}
		return nil
	})
}
