package node

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/frontend/routing"
)

// A new cluster answers PING before it has groups. Commands that come then wait, but only briefly.
func TestFirstWritesWaitForANewCluster(t *testing.T) {
	inVirtualTime(t, testFirstWritesWaitForANewCluster)
}

func testFirstWritesWaitForANewCluster(t *testing.T) {
	c := newNodes(t)
	standalone := c.addr(0, mostNodes)
	c.edit = func(config *Config) {
		config.InitialNodes, config.Groups, config.Copies, config.Password = 2, 2, 1, "sesame"
		if config.Bootstrap {
			config.Standalone = standalone
		}
	}
	first := c.start(1, t.TempDir())
	do := func(addr, line string) error {
		conn, err := dialRedis(t, addr)
		if err != nil {
			return err
		}
		defer conn.Close()
		if _, err := conn.Do("AUTH", "sesame"); err != nil {
			return err
		}
		reply, err := conn.Do(strings.Fields(line)...)
		if err != nil {
			return err
		}
		return reply.Err()
	}
	time.Sleep(time.Minute)
	began := time.Now()
	err := do(standalone, "SET a 1")
	if err == nil || !strings.HasPrefix(err.Error(), "CLUSTERDOWN") || time.Since(began).Round(100*time.Millisecond) != routing.BeginTimeout {
		t.Errorf("without the second node: %v after %v", err, time.Since(began))
	}
	wantOneTimeout(t, standalone, "SET a 1", "GET b", "MULTI", "SET a 1", "SET b 1", "EXEC")

	var clients sync.WaitGroup
	defer clients.Wait()
	for _, line := range []string{
		"SET a 1", "SET b 1", "MSET a 1 b 1", "CONFIG SET notify-keyspace-events EA", "ACL SETUSER ada on >secret", "SCRIPT LOAD return(1)",
	} {
		clients.Go(func() {
			if err := do(standalone, line); err != nil {
				t.Errorf("%s: %v", line, err)
			}
		})
	}
	for _, line := range []string{"SET a 1", "SET b 1"} {
		clients.Go(func() {
			if err := do(first.config.Redis, line); err != nil && !strings.HasPrefix(err.Error(), "MOVED") {
				t.Errorf("%s at the Redis port: %v", line, err)
			}
		})
	}
	time.Sleep(100 * time.Millisecond)
	c.open(2, t.TempDir())
}

func TestBalanceOffBeforeTheClusterHasBegun(t *testing.T) {
	for _, delay := range []time.Duration{0, time.Minute} {
		t.Run(delay.String(), func(t *testing.T) { inVirtualTime(t, func(t *testing.T) { testBalanceOffAfter(t, delay) }) })
	}
}

func testBalanceOffAfter(t *testing.T, delay time.Duration) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.InitialNodes = 2 }
	dir := t.TempDir()
	first := c.start(1, dir)
	time.Sleep(delay)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if _, err := first.orders.SetBalance(ctx, false); err != nil {
		t.Fatalf("without the second node: %v", err)
	}
	time.Sleep(time.Minute)
	c.stop(first) // the order must outlast the controller that took it
	first = c.start(1, dir)
	c.open(2, t.TempDir())
	c.do(first, "SET", "a", "1")
	time.Sleep(time.Minute)
	if first.cluster.Map().Balance {
		t.Error("the bootstrap has undone the order")
	}
}

// wantOneTimeout sends a pipeline that no group serves. Its commands must share one timeout.
func wantOneTimeout(t *testing.T, addr string, lines ...string) {
	t.Helper()
	conn, err := dialRedis(t, addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	commands := [][]string{{"AUTH", "sesame"}}
	for _, line := range lines {
		commands = append(commands, strings.Fields(line))
	}
	began := time.Now()
	if err := conn.SendAll(commands); err != nil {
		t.Fatal(err)
	}
	for range commands {
		if _, err := conn.Receive(); err != nil {
			t.Fatal(err)
		}
	}
	if took := time.Since(began); took.Round(100*time.Millisecond) != routing.BeginTimeout {
		t.Errorf("the pipeline takes %v", took)
	}
}
