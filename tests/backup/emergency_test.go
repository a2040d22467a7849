package backup

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/tests/cluster"
)

// lastChange returns the column BEFORE of a key's newest version.
func lastChange(t *testing.T, c *cluster.Cluster, key string, flags ...string) string {
	t.Helper()
	out := cluster.Must(t, append([]string{"history", key, "--json", "--data", c.Dir()}, flags...)...)
	var versions []struct{ Group, Index uint64 }
	if err := json.Unmarshal([]byte(out), &versions); err != nil || len(versions) == 0 {
		t.Fatalf("the history of %s: %s", key, out)
	}
	return fmt.Sprintf("%d:%d", versions[0].Group, versions[0].Index)
}

func mustDo(t *testing.T, conn *cluster.Conn, words ...string) (reply kv.Reply) {
	t.Helper()
	cluster.Eventually(t, words[0], func() (err error) {
		reply, err = conn.Do(words...)
		return cmp.Or(err, reply.Err())
	})
	return reply
}

func TestUndoFlushesOfSeveralGroups(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 3, Standalone: true})
	cluster.RunWithRetries(t, "balance", "off", "--data", c.Dir())
	conn, file := cluster.MustDial(t, c.At("n1").Standalone), filepath.Join(t.TempDir(), "backup")
	undo := func(entry string) {
		cluster.Must(t, "backup", file, "--before", entry, "--data", c.Dir())
	}
	wantRestored := func(want int) {
		t.Helper()
		cluster.Must(t, "restore", file, "--data", c.Dir())
		got := mustDo(t, conn, "MGET", "a", "b", "c")
		if strings.Count(got.String(), "ada") != want || mustDo(t, conn, "DBSIZE").Int != int64(want) {
			t.Fatalf("the keys are %s, want %d", got.String(), want)
		}
		between(t)
	}
	mustDo(t, conn, "MSET", "{a}old", "1", "{b}old", "1", "{c}old", "1") // one in each group
	mustDo(t, conn, "FLUSHDB")
	mustDo(t, conn, "MSET", "a", "ada", "b", "ada", "c", "ada")
	for _, key := range []string{"a", "b", "c"} {
		mustDo(t, conn, "FLUSHDB")
		undo(lastChange(t, c, key))
		wantRestored(3)
	}

	for i, id := range c.IDs() {
		cluster.RunWithRetries(t, "leader", "move", "--group", fmt.Sprint(i+1), "--to", id, "--data", c.Dir())
	}
	for _, id := range c.IDs() {
		mustDo(t, cluster.MustDial(t, c.At(id).Redis), "FLUSHALL")
		between(t)
	}
	out, err := cluster.Run(t, "backup", file, "--before", lastChange(t, c, "a"), "--data", c.Dir())
	if err == nil || !strings.Contains(out, "had 1 key in slots 0-5460 until") {
		t.Fatalf("after a FLUSHALL at each node: %v, %s", err, out)
	}
	suggested := out[strings.LastIndex(out, "\n  "):]
	if out, err := exec.Command("sh", "-ec", `rm "$0"`+suggested, file).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v, %s", suggested, err, out)
	}
	wantRestored(3)

	mustDo(t, conn, "SELECT", "1")
	mustDo(t, conn, "MSET", "a", "ada", "only-here", "1")
	mustDo(t, conn, "DEL", "only-here")
	mustDo(t, conn, "FLUSHDB")
	undo(lastChange(t, c, "a", "--database", "1"))
	wantRestored(1)
	out = cluster.Must(t, "history", "only-here", "--data", c.Dir())
	if !strings.Contains(out, "in database 0") || !strings.Contains(out, "since the group began") {
		t.Errorf("for a key of another database: %s", out)
	}
}

func TestHistoryOfTheLongestReplica(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Standalone: true, Flags: []string{"--enable-faults"}})
	run := func(line string) string {
		return cluster.RunWithRetries(t, append(strings.Fields(line), "--data", c.Dir())...)
	}
	run("node stop n3")
	conn := cluster.MustDial(t, c.At("n1").Standalone)
	mustDo(t, conn, "SET", "user:1", "ada")
	mustDo(t, conn, "DEL", "user:1")
	for range 200 {
		mustDo(t, conn, "INCR", "other")
	}
	run("fault compact n1")
	run("fault compact n2")
	run("node start n3") // it needs a snapshot
	if out := run("history user:1"); !strings.Contains(out, "ada") {
		t.Error(out)
	}
}
