// Package backup tests backup, restore and point-in-time recovery end to end, through the command line.
package backup

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/localcluster"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/snapshot"
	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// refused runs a command that must fail and say what.
func refused(t *testing.T, says string, args ...string) {
	t.Helper()
	if out, err := cluster.Run(t, args...); err == nil || !strings.Contains(out, says) {
		t.Errorf("raftkv %s: %v, %q; want %q", strings.Join(args, " "), err, out, says)
	}
}

// A backup holds every key as it was, and comes back into a cluster of another size, into the
// same one, and in parts. What exists is not overwritten unasked.
func TestBackupAndRestore(t *testing.T) {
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
	later := strconv.FormatInt(time.Now().Add(time.Hour).UnixMilli(), 10)
	for i := range 100 {
		do("SET", fmt.Sprint("user:", i), fmt.Sprint("v", i), "PXAT", later)
	}
	do("SET", "bin\x00\xff\r\n", "\x00\r\n\xfe")
	do("SET", "empty", "")
	do("SET", "soon", "gone", "PX", "1")
	do("RAFTKV.ONCE", "counter", "client", "1", "INCR", "counter")

	file := filepath.Join(t.TempDir(), "b")
	addr := c.At("n1").HTTP
	cluster.Must(t, "backup", file, "--addr", addr)
	var is struct{ Keys, Sessions int }
	if err := json.Unmarshal([]byte(cluster.Must(t, "backup", "verify", file, "--json")), &is); err != nil || is.Keys != 103 || is.Sessions == 0 {
		t.Errorf("the backup holds %+v, %v", is, err)
	}

	do("SET", "user:1", "new")
	do("DEL", "user:2")
	refused(t, `1 key exists already with another value, such as "user:1"`, "restore", file, "--addr", addr)
	if reply := do("EXISTS", "user:2"); reply.Int != 0 {
		t.Error("a refused restore has changed something")
	}
	cluster.Must(t, "restore", file, "--addr", addr, "--skip")
	if got := string(do("GET", "user:1").Str) + string(do("GET", "user:2").Str); got != "newv2" {
		t.Errorf("with --skip: %q", got)
	}
	cluster.Must(t, "restore", file, "--addr", addr, "--replace", "--keys", "user:?")
	cluster.Must(t, "restore", file, "--addr", addr) // all is as it was: nothing stands in the way
	do("FLUSHALL")
	cluster.Must(t, "restore", file, "--addr", addr)
	for key, want := range map[string]string{"user:1": "v1", "bin\x00\xff\r\n": "\x00\r\n\xfe", "empty": "", "counter": "1"} {
		if reply := do("GET", key); reply.Kind != kv.Bulk || string(reply.Str) != want {
			t.Errorf("%q is %q, want %q", key, reply.Str, want)
		}
	}
	if reply := do("PEXPIRETIME", "user:7"); strconv.FormatInt(reply.Int, 10) != later {
		t.Errorf("user:7 expires at %d instead of %s", reply.Int, later)
	}

	begin := filepath.Join(t.TempDir(), "begin")
	t.Cleanup(func() { cluster.Must(t, "down", "--data", begin) })
	cluster.Must(t, "up", "--detach", "--data", begin, "--nodes", "1", "--groups", "5", "--ports", "auto", "--min-free", "1mb", "--restore", file)
	copied := filepath.Join(t.TempDir(), "copied")
	if out := cluster.Must(t, "backup", copied, "--data", begin); !strings.Contains(out, " 103 keys") {
		t.Errorf("a cluster that began with the backup has %s", out)
	}
	refused(t, "cannot use --restore with an existing cluster", "up", "--data", begin, "--restore", file)
	repeats(t, begin)
	abandoned(t, client)

	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	do("FLUSHALL")
	if err := os.WriteFile(file, whole[:len(whole)-1], 0o600); err != nil {
		t.Fatal(err)
	}
	refused(t, "nothing was changed", "restore", file, "--addr", addr)
	if reply := do("EXISTS", "user:1"); reply.Int != 0 {
		t.Error("something came back from a damaged file")
	}
}

// repeats repeats a write that the cluster before has executed.
func repeats(t *testing.T, dir string) {
	t.Helper()
	c, err := localcluster.Open(dir, cluster.Binary(t))
	if err != nil {
		t.Fatal(err)
	}
	n, err := c.Node("n1")
	if err != nil {
		t.Fatal(err)
	}
	client := cluster.ClientOf(n.Redis)
	defer client.Close()
	if reply, err := client.Must("RAFTKV.ONCE", "counter", "client", "1", "INCR", "counter"); err != nil || reply.Int != 1 {
		t.Errorf("a write that is repeated after the restore is answered %v, %v, and at first by 1", reply, err)
	}
}

// abandoned sees that a restore whose command ends behind the decision is completed.
func abandoned(t *testing.T, client *cluster.Client) {
	t.Helper()
	var chunk snapshot.Chunk
	slot := shard.Slot([]byte("left"))
	chunk.Key(slot, []byte("left"), []byte("alone"), 0, 0, 0)
	for _, words := range [][][]byte{
		fsm.BringCommand("left", "test", chunk.Take()),
		fsm.ShowCommand("left", "test", "check"),
		fsm.ShowCommand(shard.KeyOf(fsm.DecisionSlot), "test", "decide", "skip", fmt.Sprint(slot)),
	} {
		text := make([]string, len(words))
		for i, w := range words {
			text[i] = string(w)
		}
		if reply, err := client.Must(text...); err != nil {
			t.Fatal(reply, err)
		}
	}
	cluster.Eventually(t, "the node completes the restore", func() error {
		reply, err := client.Must("GET", "left")
		if err == nil && string(reply.Str) != "alone" {
			err = fmt.Errorf("the key is %v", reply)
		}
		return err
	})
}
