//go:build long

package main

import (
	"context"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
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

// A node that is stopped sends its clients to the new leader before it leaves them.
func TestStoppedNodeSendsClientsOn(t *testing.T) {
	instrumentNodes(t)
	data, ports := newFolder(t, 3)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	cluster.RetryIfStalled(t, func() error {
		n := leaderOfKey(t, data, "key")
		client := redis.NewClient(&redis.Options{Addr: n.Redis, MaxRetries: -1, PoolSize: 1})
		defer client.Close()
		if err := client.Set(t.Context(), "key", 1, 0).Err(); err != nil {
			return err
		}
		last := make(chan error, 1)
		go func() { last <- askUntilGone(client, "key") }()
		want(t, 0, []string{n.ID + " stopped"}, "node", "stop", n.ID, "--data", data)
		err := <-last
		want(t, 0, nil, "node", "start", n.ID, "--data", data)
		return err
	})
}

// leaderOfKey returns the node that serves a key.
func leaderOfKey(t *testing.T, data, key string) (leader localcluster.Node) {
	cluster.Eventually(t, "a leader of "+key, func() (err error) {
		for _, leader = range nodesOf(t, data) {
			client := redis.NewClient(&redis.Options{Addr: leader.Redis, MaxRetries: -1})
			err = client.Exists(t.Context(), key).Err()
			client.Close()
			if err == nil {
				break
			}
		}
		return err
	})
	return leader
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
