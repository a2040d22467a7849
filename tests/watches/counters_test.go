package watches

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/client"
	"raftkv/tests/cluster"
)

// counters are keys that count up, each by one client, and a watch that must see every number.
type counters struct {
	t       *testing.T
	c       *cluster.Cluster
	written atomic.Int64
	seen    []atomic.Int64 // by counter
	resets  atomic.Int64
	stop    context.CancelFunc
	writers sync.WaitGroup
	watcher sync.WaitGroup
}

// count has clients count, with a pause between two steps of each.
func count(t *testing.T, c *cluster.Cluster, clients int, pause time.Duration) *counters {
	t.Helper()
	k := &counters{t: t, c: c, seen: make([]atomic.Int64, clients)}
	watching := make(chan struct{})
	k.watcher.Go(func() { k.watch(c.GoClient(t), watching) })
	select {
	case <-watching:
	case <-time.After(cluster.Patience):
		t.Fatal("the watch does not begin")
	}
	var ctx context.Context
	ctx, k.stop = context.WithCancel(t.Context())
	calls := cluster.Patient(t)
	for i := range clients {
		own := c.GoClient(t)
		k.writers.Go(func() {
			for ctx.Err() == nil {
				// Once begun it ends: an outcome that is not known would leave a hole in the test.
				if _, err := own.Incr(calls, fmt.Sprint("count:", i)); err != nil {
					t.Errorf("counter %d: %v", i, err)
					return
				}
				k.written.Add(1)
				if pause > 0 {
					timer := time.NewTimer(pause)
					select {
					case <-timer.C:
					case <-ctx.Done():
					}
				}
			}
		})
	}
	return k
}

// watch wants all numbers of each counter, in order and once.
func (k *counters) watch(own *client.Client, watching chan struct{}) {
	for change, err := range own.Watch(k.t.Context(), "count:", client.WatchOptions{State: true}) {
		if err != nil {
			k.t.Error(err)
			return
		}
		switch change.Kind {
		case kv.ChangeReset:
			if k.resets.Add(1) > 1 {
				k.t.Errorf("the watch begins anew: %s", change.Reason)
			}
			continue
		case kv.ChangeCurrent:
			if watching != nil {
				close(watching)
				watching = nil
			}
			continue
		}
		if change.Key == "count:end" {
			return
		}
		var i int
		if _, err := fmt.Sscanf(change.Key, "count:%d", &i); err != nil {
			k.t.Errorf("%+v: %v", change, err)
			return
		}
		before := k.seen[i].Load()
		n, err := strconv.ParseInt(change.Value, 10, 64)
		if err != nil || n != before+1 {
			k.t.Errorf("%s: %s %q after %d, at %s", change.Key, change.Kind, change.Value, before, change.Position)
		}
		k.seen[i].Store(n)
	}
}

// end stops the clients and waits until the watch has seen all.
func (k *counters) end() {
	k.t.Helper()
	k.stop()
	k.writers.Wait()
	k.c.Eventually("the watch has seen all", func() error {
		var seen int64
		for i := range k.seen {
			seen += k.seen[i].Load()
		}
		if written := k.written.Load(); seen != written {
			return fmt.Errorf("%d of %d", seen, written)
		}
		return nil
	})
	if err := k.c.GoClient(k.t).Set(cluster.Patient(k.t), "count:end", ""); err != nil {
		k.t.Fatal(err)
	}
	k.watcher.Wait()
	k.t.Logf("%d changes", k.written.Load())
}

// further waits until the watch has seen more of each counter.
func (k *counters) further(n int64) {
	k.t.Helper()
	from := make([]int64, len(k.seen))
	for i := range from {
		from[i] = k.seen[i].Load()
	}
	k.c.Eventually("the watch goes on", func() error {
		for i := range from {
			if more := k.seen[i].Load() - from[i]; more < n {
				return fmt.Errorf("it has seen %d more of counter %d", more, i)
			}
		}
		return nil
	})
}

// A watch sees every change once while slots move and nodes die.
func TestNothingIsMissed(t *testing.T) { missNothing(t, cluster.Options{Groups: 2}) }

func missNothing(t *testing.T, o cluster.Options) {
	t.Helper()
	c := cluster.Start(t, o)
	cluster.RunWithRetries(t, "balance", "off", "--data", c.Dir()) // it would move the same slots
	k := count(t, c, 6, time.Millisecond)
	k.further(3)
	for _, order := range [][]string{{"0-6000", "2"}, {"3000-16383", "1"}, {"0-12000", "2"}} {
		c.Eventually("slots move", func() error { // it is refused while others are still on their way
			out, err := cluster.Run(t, "slots", "move", "--slots", order[0], "--to", order[1], "--data", c.Dir())
			if err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		})
		k.further(3)
	}
	for _, id := range c.IDs() {
		if err := c.Kill(id); err != nil {
			t.Fatal(err)
		}
		k.further(3)
		c.Launch(id)
	}
	k.further(3)
	k.end()
}

// What is there comes first, users' bytes as they are, and a position leads on at another node.
func TestStateAndPosition(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Flags: []string{cluster.Steady}})
	own, calls := c.GoClient(t), cluster.Patient(t)
	set := func(key, value string) {
		t.Helper()
		if err := own.Set(calls, key, value); err != nil {
			t.Fatal(err)
		}
	}
	set("a:1", "\x00\xff\n")
	set("b:1", "another")
	read := func(o client.WatchOptions, until string) (told string, last kv.Change) {
		t.Helper()
		var b strings.Builder
		for change, err := range own.Watch(t.Context(), "a:", o) {
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(&b, "%s %q %q;", change.Kind, change.Key, change.Value)
			if last = change; change.Key == until || string(change.Kind) == until {
				return b.String(), change
			}
		}
		return b.String(), last
	}
	told, last := read(client.WatchOptions{State: true}, "current")
	if want := `reset "" "";set "a:1" "\x00\xff\n";current "" "";`; told != want {
		t.Errorf("the state: %s", told)
	}
	set("a:2", "")
	if _, err := own.Do(calls, "DEL", "a:1"); err != nil {
		t.Fatal(err)
	}
	set("a:3", "3")
	told, _ = read(client.WatchOptions{Since: last.Position}, "a:3")
	for _, want := range []string{`set "a:2" "";`, `delete "a:1" "";`, `set "a:3" "3";`} {
		if !strings.Contains(told, want) {
			t.Errorf("since then: %s, want %s", told, want)
		}
	}
	for _, err := range own.Watch(t.Context(), "a:", client.WatchOptions{Since: "yesterday"}) {
		if err == nil || !strings.Contains(err.Error(), "not a valid watch position") {
			t.Errorf("since yesterday: %v", err)
		}
	}
	if _, err := own.Do(t.Context(), "FLUSHALL"); err != nil {
		t.Fatal(err)
	}
	if told, change := read(client.WatchOptions{Since: last.Position}, "reset"); !strings.Contains(change.Reason, "FLUSHALL") {
		t.Errorf("behind FLUSHALL: %s %s", told, change.Reason)
	}
	testLists(t, c, own, func() {})
}
