//go:build long

package upgrade

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/client"
	"raftkv/tests/cluster"
)

// counters are clients that count, each a key of its own, in sessions: whatever happens, each
// step is taken once.
type counters struct {
	t      *testing.T
	client *client.Client
	cancel context.CancelFunc
	wait   sync.WaitGroup
	counts [counted]atomic.Int64
	silent atomic.Int64 // ns, the longest step
}

const counted = 8

func counter(i int) string { return fmt.Sprint("count:", i) }

func count(t *testing.T, nodes []localcluster.Node) *counters {
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.Redis)
	}
	c, err := client.New(client.Options{Addrs: addrs})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	all := &counters{t: t, client: c, cancel: cancel}
	for i := range all.counts {
		all.wait.Go(func() {
			for ctx.Err() == nil {
				all.step(i)
				time.Sleep(2 * cluster.ThinkTime)
			}
		})
	}
	return all
}

func (c *counters) step(i int) {
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Patience)
	defer cancel()
	begun := time.Now()
	n, err := c.client.Incr(ctx, counter(i))
	if want := c.counts[i].Add(1); err != nil || n != want {
		c.t.Errorf("count %d is %d, want %d; %v", i, n, want, err)
		c.cancel()
	}
	if took := int64(time.Since(begun)); took > c.silent.Load() {
		c.silent.Store(took)
	}
}

// goOn waits until every client has counted on.
func (c *counters) goOn() {
	c.t.Helper()
	var before [len(c.counts)]int64
	for i := range c.counts {
		before[i] = c.counts[i].Load()
	}
	cluster.Eventually(c.t, "everybody counts on", func() error {
		for i := range c.counts {
			if c.counts[i].Load() < before[i]+10 {
				return fmt.Errorf("client %d is at %d", i, c.counts[i].Load())
			}
		}
		return nil
	})
}

func (c *counters) finish() {
	c.cancel()
	c.wait.Wait()
	c.t.Logf("the longest step took %v", time.Duration(c.silent.Load()))
}
