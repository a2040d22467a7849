//go:build long

package limits

import (
	"math/rand/v2"
	"path/filepath"
	"testing"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/tests/cluster"
)

// Values of the default size limit survive a migration, a backup and a restore.
func TestLargestDefaultValuesMove(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Flags: []string{cluster.Steady}})
	noise := make([]byte, limits.DefaultMaxValue)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	value, conn := string(noise), dial(t, c)
	for _, write := range [][]string{{"SET", "string", value}, {"RPUSH", "list", "first", value}, {"HSET", "hash", value, value}} {
		if r := do(t, conn, write...); r.Kind == kv.Error {
			t.Fatalf("%s: %s", write[0], r.Str)
		}
	}
	check := func(when string, c *cluster.Cluster) {
		client := c.Client()
		defer client.Close()
		for _, read := range [][]string{{"GET", "string"}, {"LINDEX", "list", "1"}, {"HGET", "hash", value}} {
			if r, err := client.Must(read...); err != nil || string(r.Str) != value {
				t.Errorf("%s, %s returns %d bytes: %.200v", when, read[0], len(r.Str), err)
			}
		}
	}
	at := c.At("n1").HTTP
	cluster.RunWithRetries(t, "balance", "off", "--addr", at)
	cluster.Must(t, "group", "add", "--yes", "--addr", at)
	cluster.Must(t, "slots", "move", "--slots", "0-16383", "--to", "2", "--addr", at)
	check("after a migration", c)

	file := filepath.Join(t.TempDir(), "backup")
	cluster.Must(t, "backup", file, "--addr", at)
	other := cluster.Start(t, cluster.Options{Nodes: 1, Groups: 2, Flags: []string{cluster.Steady}})
	cluster.Must(t, "restore", file, "--addr", other.At("n1").HTTP)
	check("after a restore", other)
}
