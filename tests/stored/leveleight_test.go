package stored

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/tests/cluster"
)

// levelEightSample was killed during two transactions across groups. The tags a and d are in group 1, b in 2, and c in 3.
//
//   - MSET {a}decided new {b}decided new is decided. Group 2 has committed it, and group 1 has it prepared in its snapshot.
//   - MSET {b}undecided new {c}undecided new is prepared in the logs of groups 2 and 3, and not decided.
//
// All four keys were "old" before. The log of group 2 also has a value of 8 MiB and a transaction of 1.2 million
// arguments. The snapshot of group 1 also has sessions, and a list that was renamed to another slot.
const levelEightSample = "level-8-wal.tar.gz"

// wantLevelEightFiles checks the stopped cluster: its transactions are unresolved, and its sessions answer retries. A
// running one would end the sessions, which have been idle for more than an hour.
func wantLevelEightFiles(t *testing.T, dir string) {
	t.Helper()
	for _, group := range []string{"2", "3"} {
		log := cluster.Must(t, "dump", "log", filepath.Join(dir, "n1/groups", group), "--json")
		last := log[max(strings.LastIndex(log, "RAFTKV.PREPARE"), 0):]
		if !strings.Contains(last, "}undecided") || strings.Contains(last, "RAFTKV.RESOLVE") {
			t.Errorf("the log of group %s does not end with the undecided transaction: %.500s", group, last)
		}
	}
	snapshots, err := filepath.Glob(filepath.Join(dir, "n1/groups/1/snapshots/*/state.snap"))
	if err != nil || len(snapshots) == 0 {
		t.Fatalf("group 1 has no snapshot: %v", err)
	}
	file, err := os.Open(slices.Max(snapshots))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	state := fsm.New(fsm.Options{Group: 1})
	if err := state.Restore(file); err != nil || state.Locks() == nil {
		t.Fatalf("the snapshot of group 1 has no prepared transaction: %v", err)
	}
	index := uint64(1 << 20) // beyond the snapshot
	for retry, want := range map[string]string{
		"RAFTKV.ONCE {d} large 1 GETDEL {d}taken":                 "$1048576\r\n" + strings.Repeat("t", 1<<20) + "\r\n",
		"RAFTKV.ONCE {d} across 1 MSETNX {d}across 1 {c}across 1": ":1\r\n",
	} {
		entry := resp.AppendCommand(fsm.AppendHeader(nil, fsm.Commands, 0), strings.Fields(retry)...)
		index++
		state.Want(entry)
		result, ok := state.Apply(&raft.Log{Type: raft.LogCommand, Index: index, Data: entry}).(*fsm.Result)
		if !ok {
			t.Fatalf("%s was not applied", retry)
		}
		if got := string(resp.AppendReply(nil, &result.Replies[0], 3)); got != want {
			t.Errorf("%s: %.100q, want %.100q", retry, got, want)
		}
	}
}

// wantLevelEight checks the running cluster.
func wantLevelEight(t *testing.T, client *cluster.Client) {
	t.Helper()
	for command, want := range map[string]string{
		"GET {a}decided": "new", "GET {b}decided": "new", "GET {b}undecided": "old", "GET {c}undecided": "old",
		"GET {d}across": "1", "GET {c}across": "1", "EXISTS {d}taken": "0",
		"GET {b}large": strings.Repeat("large 8 ", 1<<20), "LLEN {b}first": "600000", "LLEN {b}second": "600000",
		"EXISTS {a}renamed": "0", "LLEN {d}renamed": "3000", "LINDEX {d}renamed 1500": "e1500",
		"HMGET {b}fields f g": "1 ", "HEXPIRETIME {b}fields FIELDS 1 f": "2208988800", "EXPIRETIME {b}msetex": "2208988800",
	} {
		reply, err := client.Must(strings.Fields(command)...)
		if got := strings.Join(flatten(reply), " "); err != nil || got != want {
			t.Errorf("%s: %.100q, want %.100q; %v", command, got, want, err)
		}
	}
	// Locks would refuse these writes. The first ones need no coordinator, which would resolve the locks in passing.
	for _, key := range []string{"{a}decided", "{b}undecided", "{c}undecided"} {
		if reply, err := client.Must("SET", key, "later"); err != nil || reply.Err() != nil {
			t.Errorf("SET %s: %v, %v", key, reply, err)
		}
	}
	cluster.Eventually(t, "a new transaction across groups commits", func() error {
		reply, err := cluster.DoAt("127.0.0.1:6301", "MSET", "{a}decided", "1", "{b}undecided", "1", "{c}undecided", "1")
		if err != nil {
			return err
		}
		return reply.Err()
	})
}
