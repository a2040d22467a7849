package recovery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/poison"
	"raftkv/kv/replication/raftlog"
	"raftkv/tests/cluster"
)

// boltSample is at feature level 7, where nothing bounds what an entry creates.
const boltSample = "../stored/6cb232b8-boltdb.tar.gz"

// appendEntries appends entries of commands to group 1 in node folders, as a leader of that release
// would have committed them. It returns the IDs.
func appendEntries(t *testing.T, store string, nodes []string, entries ...[][]string) (ids []poison.ID) {
	t.Helper()
	var longest []*raft.Log
	for _, node := range nodes {
		if own := logOf(t, node); len(longest) == 0 || own[len(own)-1].Index > longest[len(longest)-1].Index {
			longest = own
		}
	}
	for i, commands := range entries {
		last := longest[len(longest)-1]
		head := fsm.Entry{Kind: fsm.Commands, Clock: 1}
		if i == len(entries)-1 { // as at feature level 9. It must still count after a skip has raised its term
			head.Term = last.Term
		}
		data := head.AppendHeader(nil)
		for _, c := range commands {
			data = resp.AppendCommand(data, c...)
		}
		entry := &raft.Log{Index: last.Index + 1, Term: last.Term, Type: raft.LogCommand, Data: data, Extensions: raftlog.Claim(last.Index)}
		longest, ids = append(longest, entry), append(ids, poison.IDOf(1, entry))
	}
	for _, node := range nodes {
		log, err := raftlog.Open(raftlog.Options{Dir: filepath.Join(node, "groups", "1"), Store: store})
		if err != nil {
			t.Fatal(err)
		}
		err = log.Check(longest[0].Index - 1)
		_, last := log.Bounds()
		if err := errors.Join(err, log.StoreLogs(longest[last+1-longest[0].Index:]), log.Close()); err != nil {
			t.Fatal(err)
		}
	}
	return ids
}

func logOf(t *testing.T, node string) []*raft.Log {
	return logIn(t, filepath.Join(node, "groups", "1"))
}

func logIn(t *testing.T, group string) (entries []*raft.Log) {
	t.Helper()
	err := raftlog.Inspect(group, func(l *raft.Log) error {
		entries = append(entries, l)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return entries
}

func sameLog(a, b []*raft.Log) bool {
	return slices.EqualFunc(a, b, func(x, y *raft.Log) bool {
		return x.Index == y.Index && x.Term == y.Term && bytes.Equal(x.Data, y.Data)
	})
}

// hosts unpacks a sample as the folders of three nodes that know nothing of `raftkv up`.
func hosts(t *testing.T, archive string) (nodes []string) {
	dir := cluster.UnpackSample(t, archive)
	if err := os.Remove(filepath.Join(dir, "cluster.json")); err != nil {
		t.Fatal(err)
	}
	return []string{filepath.Join(dir, "n1"), filepath.Join(dir, "n2"), filepath.Join(dir, "n3")}
}

// dieOfMemory starts a node with too few addresses for the poison entry, and returns its output.
func dieOfMemory(t *testing.T, node string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", `ulimit -v 2200000 && exec "$@"`, "sh", cluster.Binary(t), "serve", "--data="+node, "--log-store=boltdb", "--min-free=1mb")
	cmd.Env = append(os.Environ(), "GOMAXPROCS=2", "GOGC=100") // a replay in batches, and no reserve
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil || !regexp.MustCompile(`out of memory|cannot allocate memory`).Match(out) {
		t.Fatalf("the node has not died of the entry: %v\n%.2000s", err, out)
	}
	return string(out)
}

func wantValues(t *testing.T, addr string, want map[string]string) {
	t.Helper()
	client := cluster.ClientOf(addr)
	defer client.Close()
	for name, value := range want {
		if reply, err := client.Must("GET", name); err != nil || string(reply.Str) != value {
			t.Errorf("%s is %.50q, want %q; %v", name, reply.Str, value, err)
		}
	}
}

// TestPoisonEntryIsReportedAndSkipped lets a node die of an entry until it prints a command, and
// runs that on each host.
func TestPoisonEntryIsReportedAndSkipped(t *testing.T) {
	nodes := hosts(t, boltSample)
	huge := [][]string{{"INCR", "n"}}
	for i := range 3000 {
		huge = append(huge, []string{"SETRANGE", fmt.Sprint("huge", i), "1000000", "x"})
	}
	incr := [][]string{{"INCR", "n"}}
	id := appendEntries(t, raftlog.BoltDB, nodes, incr, huge, incr, incr)[1]
	original := logOf(t, nodes[0])

	for start := 1; start <= 2; start++ {
		if out := dieOfMemory(t, nodes[0]); strings.Contains(out, "--skip-entry") {
			t.Fatalf("start %d reports a poison entry already:\n%.1000s", start, out)
		}
	}
	out := dieOfMemory(t, nodes[0])
	for _, want := range []string{
		fmt.Sprintf("2 starts of this node died while applying entry %d of group 1 (3000 SETRANGE, 1 INCR)", id.Index),
		fmt.Sprintf("recover --data %s --skip-entry %s\n", nodes[0], id),
	} {
		if !strings.Contains(out, want) {
			t.Fatalf("the third start does not say %q:\n%.1000s", want, out)
		}
	}

	out = cluster.Must(t, "recover", "--data", nodes[0], "--skip-entry", id.String())
	for _, want := range []string{"SETRANGE huge0 1000000 x", "results may change", "Nothing was changed", "127.0.0.1:9303"} {
		if !strings.Contains(out, want) {
			t.Errorf("without --yes it does not say %q:\n%s", want, out)
		}
	}
	mistyped := poison.ID{Group: 1, Index: id.Index + 1, Checksum: id.Checksum}
	cluster.Must(t, "recover", "--data", nodes[0], "--skip-entry", mistyped.String(), "--yes")
	if !sameLog(logOf(t, nodes[0]), original) {
		t.Fatal("the log has changed without --yes, or for a mistyped entry")
	}

	for _, node := range append(nodes, nodes[0]) { // a second time does nothing
		cluster.Must(t, "recover", "--data", node, "--skip-entry", id.String(), "--yes")
		if !sameLog(logOf(t, node), logOf(t, nodes[0])) {
			t.Errorf("%s has another log than n1", node)
		}
		kept, err := filepath.Glob(filepath.Join(node, "before-recovery-*", "group-1"))
		if err != nil || len(kept) != 1 || !sameLog(logIn(t, kept[0]), original) {
			t.Errorf("the original log is not kept once: %v, %v", kept, err)
		}
	}
	redis, peer := serve(t, nodes[0], "--log-store=boltdb")
	serve(t, nodes[1], "--log-store=boltdb", "--join="+peer)
	wantValues(t, redis, map[string]string{"n": "3", "huge0": "", "key:1": "value-1", "after:1": "a1"})
}
