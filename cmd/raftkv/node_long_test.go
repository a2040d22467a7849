//go:build long

package main

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// All nodes are restarted one after the other, and keys stay.
func TestRollingRestart(t *testing.T) {
	instrumentNodes(t)
	data, ports := newFolder(t, 3)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	want(t, 0, nil, "set", "a", "1", "--data", data)
	before := nodesOf(t, data)
	want(t, 0, []string{"n1 restarted\n", "n2 restarted\n", "n3 restarted\n"}, "node", "restart", "--rolling", "--data", data)
	for i, n := range nodesOf(t, data) {
		if n.PID == before[i].PID {
			t.Errorf("%s has process %d still", n.ID, n.PID)
		}
	}
	if r := want(t, 0, nil, "get", "a", "--data", data); r.stdout != "1" {
		t.Errorf("a is %q", r.stdout)
	}
	want(t, exitMisuse, []string{"one node ID or --rolling"}, "node", "restart", "--data", data)
}

// A node that is stopped sends its clients to the new leader before it leaves them. On a busy
// machine nobody may be fit to lead just then; so it is tried again.
func TestStoppedNodeSendsClientsOn(t *testing.T) {
	instrumentNodes(t)
	data, ports := newFolder(t, 3)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	const tries = 10
	for try := 1; ; try++ {
		n := nodesOf(t, data)[try%3]
		client := redis.NewClient(&redis.Options{Addr: n.Redis, MaxRetries: -1, PoolSize: 1})
		last := make(chan error, 1)
		if key := keyAt(t, client); key != "" {
			go func() { last <- askUntilGone(client, key) }()
		} else {
			last <- fmt.Errorf("%s leads nothing", n.ID)
		}
		want(t, 0, []string{n.ID + " stopped"}, "node", "stop", n.ID, "--data", data)
		err := <-last
		client.Close()
		if err == nil {
			return
		}
		t.Logf("try %d: %v", try, err)
		if try == tries {
			t.Fatal("no stopped node has sent its clients on")
		}
		want(t, 0, nil, "node", "start", n.ID, "--data", data)
	}
}

// keyAt returns a key that a node answers for, or "".
func keyAt(t *testing.T, client *redis.Client) string {
	for i := range 100 {
		key := fmt.Sprint("key", i)
		if client.Set(t.Context(), key, i, 0).Err() == nil {
			return key
		}
	}
	return ""
}

// askUntilGone reads a key until the client is sent elsewhere. It fails if the node ends before.
func askUntilGone(client *redis.Client, key string) error {
	for {
		err := client.Get(context.Background(), key).Err()
		if err != nil && strings.HasPrefix(err.Error(), "MOVED ") {
			return nil
		}
		if err != nil && !strings.HasPrefix(err.Error(), "CLUSTERDOWN ") {
			return err
		}
	}
}
