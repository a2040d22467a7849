package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

// between returns a moment that no write shares, neither one before the call nor one after it: moments
// are told in milliseconds.
func between(t *testing.T) time.Time {
	t.Helper()
	goOn := func() time.Time {
		from := time.Now()
		cluster.Eventually(t, "the clock to go on", func() error {
			if time.Since(from) < 3*time.Millisecond {
				return errors.New("it shows the same moment")
			}
			return nil
		})
		return time.Now()
	}
	defer goOn()
	return goOn()
}

// What FLUSHALL has removed comes back as it was right before, into the same cluster and into one of
// another size; and any earlier moment can be had.
func TestUndoFlush(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Groups: 3})
	client := cluster.ClientOf(c.At("n1").Redis)
	defer client.Close()
	do := func(words ...string) kv.Reply {
		t.Helper()
		reply, err := client.Must(words...)
		if err != nil {
			t.Fatalf("%q: %v", words, err)
		}
		return reply
	}
	for i := range 50 {
		do("SET", fmt.Sprint("user:", i), "old")
	}
	at := between(t)
	for i := range 50 {
		do("SET", fmt.Sprint("user:", i), fmt.Sprint("new", i))
	}
	do("HSET", "user:1:cart", "kept", "1", "timed", "2")
	do("HEXPIREAT", "user:1:cart", "4102444800", "FIELDS", "1", "timed")
	between(t) // other groups go back to the millisecond before the flush
	do("FLUSHALL")

	addr := c.At("n1").HTTP
	var versions []struct {
		Group, Index uint64
		Exists       bool
		Value, By    string
	}
	if err := json.Unmarshal([]byte(cluster.Must(t, "history", "user:7", "--json", "--addr", addr)), &versions); err != nil {
		t.Fatal(err)
	}
	first := len(versions) - 1 // a write may have been sent again
	if first < 2 || versions[0].Exists || versions[0].By != "FLUSHALL" || versions[1].Value != "new7" || versions[first].Value != "old" {
		t.Fatalf("user:7 was %+v", versions)
	}

	before := filepath.Join(t.TempDir(), "before")
	cluster.Must(t, "backup", before, "--before", fmt.Sprintf("%d:%d", versions[0].Group, versions[0].Index), "--addr", addr)
	cluster.Must(t, "restore", before, "--addr", addr, "--keys", "user:1*")
	if got := do("GET", "user:17"); string(got.Str) != "new17" {
		t.Errorf("user:17 is %q", got.Str)
	}
	if got := do("HEXPIRETIME", "user:1:cart", "FIELDS", "2", "kept", "timed"); got.String() != "[-1 4102444800]" {
		t.Errorf("the fields of a hash expire at %s", got.String())
	}
	if got := do("EXISTS", "user:2"); got.Int != 0 {
		t.Error("user:2 was not to come back")
	}

	then := filepath.Join(t.TempDir(), "then")
	cluster.Must(t, "backup", then, "--at", at.Format("2006-01-02 15:04:05.000"), "--addr", addr)
	other := filepath.Join(t.TempDir(), "other")
	t.Cleanup(func() { cluster.Must(t, "down", "--data", other) })
	cluster.Must(t, "up", "--detach", "--data", other, "--nodes", "1", "--groups", "2", "--ports", "auto", "--min-free", "1mb", "--history", "0", "--restore", then)
	list := cluster.Must(t, "history", "user:17", "--addr", addr, "--count", "1", "--json")
	if err := json.Unmarshal([]byte(list), &versions); err != nil || len(versions) != 1 || versions[0].Value != "new17" {
		t.Errorf("with --count 1: %s, %v", list, err)
	}
	copied := filepath.Join(t.TempDir(), "copied")
	var is struct{ Keys int }
	if err := json.Unmarshal([]byte(cluster.Must(t, "backup", copied, "--data", other, "--json")), &is); err != nil || is.Keys != 50 {
		t.Errorf("the other cluster has %d keys, %v", is.Keys, err)
	}

	never := filepath.Join(t.TempDir(), "never")
	c.Eventually("all groups to say since when they have a history", func() error {
		s, err := c.Status()
		for _, g := range s.Groups {
			if g.ID != shard.Controller && (len(g.Replicas) == 0 || g.Replicas[0].History.SinceMS == 0) {
				err = fmt.Errorf("group %d does not", g.ID)
			}
		}
		return err
	})
	refused(t, "the earliest time available in all groups is 20", "backup", never, "--at", "-24h", "--addr", addr)
	refused(t, "--history", "backup", never, "--at", "-1ms", "--data", other)
	refused(t, "has no entry 1000000 yet", "backup", never, "--before", "1:1000000", "--addr", addr)
	refused(t, "use GROUP:INDEX", "backup", never, "--before", "user:1", "--addr", addr)
	if left, _ := filepath.Glob(never + "*"); len(left) > 0 {
		t.Errorf("refused backups left %q", left)
	}
}
