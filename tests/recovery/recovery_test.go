// Package recovery tests disaster recovery: the permanent loss of a quorum, and log entries that crash every replica.
package recovery

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// sample unpacks the folder of a stopped cluster of three nodes that an earlier version wrote.
func sample(t *testing.T) string {
	t.Helper()
	return cluster.UnpackSample(t, "../stored/a1cf2dd-wal.tar.gz")
}

// serve starts a node on free ports and returns its addresses. It ends with the test.
func serve(t *testing.T, dir string, args ...string) (redis, peer string) {
	t.Helper()
	port := cluster.FreePorts(t, 3)
	addr := func(i int) string { return fmt.Sprint("127.0.0.1:", port+i) }
	cmd := exec.Command(cluster.Binary(t), append([]string{"serve", "--data=" + dir, "--min-free=1mb", "--redis=" + addr(0), "--http=" + addr(1), "--peer=" + addr(2)}, args...)...)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if t.Failed() {
			t.Logf("raftkv serve --data=%s:\n%s", dir, out.String())
		}
	})
	return addr(0), addr(2)
}

// wantData checks what the sample holds.
func wantData(t *testing.T, client *cluster.Client) {
	t.Helper()
	for i := range 100 {
		for key, value := range map[string]string{
			fmt.Sprint("key:", 4*i+1): fmt.Sprint("value-", 4*i+1), fmt.Sprint("after:", i+1): fmt.Sprint("a", i+1), fmt.Sprint("gone:", i+1): "",
		} {
			if reply, err := client.Must("GET", key); err != nil || string(reply.Str) != value {
				t.Fatalf("%q is %q, want %q; %v", key, reply.Str, value, err)
			}
		}
	}
}

// TestOneOfThreeIsLeft makes a cluster of one of three folders, at other addresses; a new node
// joins it after a restart, and one of the old cluster cannot.
func TestOneOfThreeIsLeft(t *testing.T) {
	dir := sample(t)
	left := filepath.Join(dir, "n2")
	if out, err := cluster.Run(t, "recover", "--data", dir); err == nil || !strings.Contains(out, left) {
		t.Errorf("for the folder of three nodes it says: %s", out)
	}
	before := cluster.Must(t, "recover", "--data", left)
	if !strings.Contains(before, "Nothing was changed") {
		t.Errorf("without --yes it says: %s", before)
	}
	cluster.Must(t, "recover", "--data", left, "--yes", "--force") // others may use the old addresses
	t.Run("first start", func(t *testing.T) {                      // afterwards the log begins right after the snapshot
		redis, _ := serve(t, left)
		client := cluster.ClientOf(redis)
		defer client.Close()
		for range 3 {
			if _, err := client.Must("INCR", "counter"); err != nil {
				t.Fatal(err)
			}
		}
	})
	redis, peer := serve(t, left)
	client := cluster.ClientOf(redis)
	defer client.Close()
	wantData(t, client)

	fresh := filepath.Join(t.TempDir(), "n4")
	joined, _ := serve(t, fresh, "--id=n4", "--join="+peer)
	other := cluster.ClientOf(joined)
	defer other.Close()
	wantData(t, other)

	serve(t, filepath.Join(dir, "n1"), "--join="+peer)
	cluster.Eventually(t, "word that n1 is of another cluster", func() error {
		b, err := os.ReadFile(filepath.Join(dir, "n1", "log", "node.jsonl"))
		if err == nil && !strings.Contains(string(b), " is of cluster ") {
			err = fmt.Errorf("its log has nothing of that")
		}
		return err
	})
}

// TestAllNodesHaveMoved starts all nodes at new addresses, none of which the others know, but
// for one.
func TestAllNodesHaveMoved(t *testing.T) {
	dir := sample(t)
	redis, peer := serve(t, filepath.Join(dir, "n1"))
	serve(t, filepath.Join(dir, "n2"), "--join="+peer)
	client := cluster.ClientOf(redis)
	defer client.Close()
	wantData(t, client)
}

// TestAllCopiesAreDamaged damages every copy of every group. What one lacks is taken from the others; what all
// lack is named, and the rest is kept.
func TestAllCopiesAreDamaged(t *testing.T) {
	dir := sample(t)
	nodes := []string{filepath.Join(dir, "n1"), filepath.Join(dir, "n2"), filepath.Join(dir, "n3")}
	damage := func(node string, nth int) {
		logs, err := filepath.Glob(filepath.Join(node, "groups", "[123]", "wal", "*.wal"))
		if err != nil || len(logs) != 3 {
			t.Fatal(logs, err)
		}
		for _, path := range logs {
			b, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			at := 0
			for range nth {
				at += bytes.Index(b[at:], []byte("after:")) + 1
			}
			b[at] ^= 1
			if err := os.WriteFile(path, b, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	for i, node := range nodes {
		damage(node, 3*i+2)
	}
	others := "--also=" + nodes[1] + "," + nodes[2]
	if out := cluster.Must(t, "recover", "--data", nodes[0], others); strings.Contains(out, "missing") || strings.Contains(out, "GONE") {
		t.Errorf("no entry is damaged in all copies, and it says:\n%s", out)
	}
	for _, node := range nodes {
		damage(node, 15)
	}
	out := cluster.Must(t, "recover", "--data", nodes[0], others, "--yes", "--force", "--begin-empty")
	if !strings.Contains(out, "what came then is missing") || strings.Contains(out, "GONE") {
		t.Errorf("an entry is damaged in all copies, and it says:\n%s", out)
	}
	redis, _ := serve(t, nodes[0])
	client := cluster.ClientOf(redis)
	defer client.Close()
	for _, key := range []string{"key:1", "key:397", "after:1", "after:2"} {
		if reply, err := client.Must("GET", key); err != nil || len(reply.Str) == 0 {
			t.Errorf("%q is lost: %v", key, err)
		}
	}
}

// remains is what `raftkv recover --json` says.
type remains struct {
	Cluster string   `json:"cluster"`
	Nodes   []string `json:"nodes"`
	Groups  []struct {
		Keys int `json:"keys"`
	} `json:"groups"`
}

func look(t *testing.T, dir string) (r remains, keys int) {
	t.Helper()
	out := cluster.Must(t, "recover", "--json", "--data", dir)
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	for _, g := range r.Groups {
		keys += g.Keys
	}
	return r, keys
}
