//go:build long

package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/restore"
	"raftkv/tests/cluster"
)

// keys is enough for a backup and a restore to take some time.
const keys = 20000

// TestKills kills nodes, backups and restores at random moments, while slots move and clients write:
// a file is the old or the new one, whole, and what came back halfway is completed by the same
// command.
func TestKills(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 3})
	var commands bytes.Buffer
	for i := range keys {
		fmt.Fprintf(&commands, "set key:%d %s\n", i, strings.Repeat(fmt.Sprint(i), 20))
	}
	source := filepath.Join(t.TempDir(), "commands")
	if err := os.WriteFile(source, commands.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	cluster.Must(t, "restore", source, "--data", c.Dir())

	ctx, stop := context.WithCancel(context.Background())
	var busy sync.WaitGroup
	defer busy.Wait()
	defer stop()
	busy.Go(func() { writePairs(ctx, c) })
	var moved atomic.Int32
	defer func() {
		if moved.Load() == 0 {
			t.Error("no slots have moved")
		}
	}()
	busy.Go(func() {
		for group := 0; ctx.Err() == nil; group++ { // a refusal is fine: some of them move already
			from := rand.IntN(16000)
			_, err := cluster.Run(t, "slots", "move", "--slots", fmt.Sprintf("%d-%d", from, from+300), "--to", fmt.Sprint(group%3+1), "--data", c.Dir())
			if err == nil {
				moved.Add(1)
			}
		}
	})

	file := filepath.Join(t.TempDir(), "backup")
	cluster.Must(t, "backup", file, "--data", c.Dir())
	whole, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	for round := range 6 {
		node, size := c.IDs()[rand.IntN(3)], rand.Int64N(whole.Size())
		written := func() bool {
			f, err := os.Stat(file + ".partial")
			return err == nil && f.Size() >= size
		}
		failed := dying(t, written, func() {
			if round%2 == 0 {
				if err := c.Kill(node); err != nil {
					t.Error(err)
				}
			}
		}, round%2 == 1, "backup", file, "--data", c.Dir())
		t.Logf("round %d: %v", round, failed)
		if round%2 == 0 && failed != nil {
			t.Errorf("a backup fails because %s died: %v", node, failed)
		}
		c.StartAll()
		wholeAndConsistent(t, file)
	}

	for round := range 4 {
		for _, id := range c.IDs() {
			client := cluster.ClientOf(c.At(id).Redis)
			_, err := client.Must("FLUSHALL")
			client.Close()
			if err != nil {
				t.Fatal(err)
			}
		}
		client, key := c.Client(), fmt.Sprint("key:", rand.IntN(keys))
		restored := func() bool {
			reply, _ := client.Do("GET", key)
			return reply.Kind == kv.Bulk
		}
		if round%2 == 0 {
			failed := dying(t, restored, func() {}, true, "restore", file, "--data", c.Dir(), "--keys", "key:*")
			t.Logf("round %d: %v", round, failed)
		} else {
			node := c.IDs()[rand.IntN(3)]
			failed := dying(t, restored, func() {
				if err := c.Kill(node); err != nil {
					t.Error(err)
				}
			}, false, "restore", file, "--data", c.Dir(), "--keys", "key:*")
			if failed != nil {
				t.Errorf("a restore fails because %s died: %v", node, failed)
			}
			c.StartAll()
		}
		client.Close()
		cluster.Must(t, "restore", file, "--data", c.Dir(), "--keys", "key:*")
		again := filepath.Join(t.TempDir(), "again")
		cluster.Must(t, "backup", again, "--data", c.Dir())
		wholeAndConsistent(t, again)
	}
}

// dying runs a command and calls strike when it has got so far. With killed set the command dies
// then, too.
func dying(t *testing.T, so func() bool, strike func(), killed bool, args ...string) error {
	t.Helper()
	c := cluster.StartCommand(t, args...)
	c.PollUntil(t, time.Millisecond, so)
	strike()
	if killed {
		c.Kill()
	}
	if out, err := c.Wait(); err != nil {
		return errors.Join(err, errors.New(out))
	}
	return nil
}

// writePairs sets two keys of a slot at once, to the same value, in many slots.
func writePairs(ctx context.Context, c *cluster.Cluster) {
	client := c.Client()
	defer client.Close()
	for i := 0; ctx.Err() == nil; i++ {
		tag, n := fmt.Sprintf("{%d}", i%100), fmt.Sprint(i)
		client.Do("MSET", "pair:a"+tag, n, "pair:b"+tag, n)
		time.Sleep(cluster.ThinkTime)
	}
}

// wholeAndConsistent sees that a backup has all keys, and each pair as of one moment.
func wholeAndConsistent(t *testing.T, path string) {
	t.Helper()
	f, err := restore.Open(path, "")
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	found, pairs := 0, make(map[string]string)
	err = f.Source(func(r restore.Record) error {
		mu.Lock()
		defer mu.Unlock()
		if strings.HasPrefix(string(r.Key), "key:") {
			found++
		} else {
			pairs[string(r.Key)] = string(r.Value)
		}
		return nil
	})
	if err != nil || found != keys {
		t.Errorf("%d of %d keys are in the backup, %v", found, keys, err)
	}
	for key, value := range pairs {
		if other := strings.Replace(key, "pair:a", "pair:b", 1); pairs[other] != value {
			t.Errorf("%s is %s, and %s is %s", key, value, other, pairs[other])
		}
	}
}
