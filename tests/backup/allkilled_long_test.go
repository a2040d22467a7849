//go:build long

package backup

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/admin/restore"
	"raftkv/tests/cluster"
)

// All nodes and the command die at a random moment of a restore, as in a loss of power: afterwards
// all keys are as before, or all are as in the file.
func TestAllKilledInRestore(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 3})
	dir := t.TempDir()
	var files []string
	for _, name := range []string{"old", "new"} {
		var commands strings.Builder
		for i := range keys {
			fmt.Fprintf(&commands, "set key:%d %s\n", i, name)
		}
		files = append(files, filepath.Join(dir, name))
		if err := os.WriteFile(files[len(files)-1], []byte(commands.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cluster.Must(t, "restore", files[0], "--data", c.Dir())
	began := time.Now()
	cluster.Must(t, "restore", files[1], "--data", c.Dir(), "--replace")
	took := time.Since(began)
	is, to := "new", 0 // the file that is restored next
	for round := range 6 {
		run := cluster.StartCommand(t, "restore", files[to], "--data", c.Dir(), "--replace")
		moment, client, key := time.Now().Add(rand.N(took)), c.Client(), fmt.Sprint("key:", rand.IntN(keys))
		seen := false // somebody has seen a key of the file: there is no way back
		run.PollUntil(t, time.Millisecond, func() bool {
			if round%2 == 0 {
				return time.Now().After(moment)
			}
			reply, how := client.Do("GET", key)
			seen = how == cluster.Done && reply.Err() == nil && string(reply.Str) != is
			return seen
		})
		run.Kill()
		c.KillAll()
		_, _ = run.Wait()
		client.Close()
		c.StartAll()
		before := is
		cluster.Eventually(t, "all keys are of one time", func() error {
			var err error
			if is, err = values(t, c); err == nil && seen && is == before {
				err = errors.New("a key has been seen that is not there")
			}
			return err
		})
		t.Logf("round %d: seen %v, %s became %s", round, seen, before, is)
		if is != before {
			to = 1 - to
		}
	}
}

// values returns what all keys are, or an error if they differ.
func values(t *testing.T, c *cluster.Cluster) (string, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "backup")
	cluster.Must(t, "backup", path, "--data", c.Dir())
	f, err := restore.Open(path, "")
	if err != nil {
		return "", err
	}
	var mu sync.Mutex
	counts := make(map[string]int)
	err = f.Source(func(r restore.Record) error {
		mu.Lock()
		defer mu.Unlock()
		counts[string(r.Value)]++
		return nil
	})
	for value, n := range counts {
		if n == keys && err == nil {
			return value, nil
		}
	}
	return "", errors.Join(err, fmt.Errorf("there are %v", counts))
}
