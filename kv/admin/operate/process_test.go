package operate

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/kv/admin/localcluster"
	"raftkv/shard"
)

// Whoever names a node that `raftkv serve` has started learns where its process is.
func TestActionsForProcessesOfOthers(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"nodes":[{"id":"n1"},{"id":"n4"}]}`)
	}))
	defer node.Close()
	local, err := localcluster.Open(t.TempDir(), "raftkv")
	if err == nil {
		err = local.Create(localcluster.Spec{Nodes: 1, RedisPort: 1, HTTPPort: 2, PeerPort: 3})
	}
	if err != nil {
		t.Fatal(err)
	}
	c := &Target{Addrs: func() ([]string, error) { return []string{strings.TrimPrefix(node.URL, "http://")}, nil }, Local: local}
	for id, says := range map[string]string{"n4": "its `raftkv serve` process directly on its host", "n5": `unknown node "n5"`} {
		for _, order := range ProcessActions() {
			if _, err := order.Do(t.Context(), c, id); err == nil || !strings.Contains(err.Error(), says) {
				t.Errorf("%s %s: %v", order.Name, id, err)
			}
		}
	}
}

// Whoever stops a node hears what that costs, unless it was drained before: then it costs nothing.
func TestStopTellsWhatItCosts(t *testing.T) {
	for _, votes := range []bool{true, false} {
		operator, n := oneNode(t)
		if err := os.WriteFile(filepath.Join(n.Dir, mayFile), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			json.NewEncoder(w).Encode(&shard.Map{Nodes: []shard.Node{{ID: "n1"}}, Groups: []shard.Group{{ID: 1, Replicas: []shard.Replica{{Node: "n1", ID: "n1.2", Voter: votes}}}}})
		}))
		defer other.Close()
		operator.Addrs = func() ([]string, error) { return []string{strings.TrimPrefix(other.URL, "http://")}, nil }
		said, note, err := stopNode(t.Context(), operator, "n1")
		if err != nil || said != "stopped" || strings.Contains(note, "needed to serve all keys") != votes {
			t.Errorf("with a vote: %v; it says %s%s, %v", votes, said, note, err)
		}
	}
}
