package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
)

// TestRaftLogsBesideADamagedOne: one that cannot be read hides no other, whatever the folder is called.
func TestRaftLogsBesideADamagedOne(t *testing.T) {
	t.Chdir(t.TempDir())
	makeRaftLogs(t)
	if err := os.MkdirAll("data/n3/groups/2", 0o700); err != nil { // a replica that begins
		t.Fatal(err)
	}
	if err := os.Symlink("data", "data [1]"); err != nil {
		t.Fatal(err)
	}
	got := execute(t, "raft --group 2 'data [1]'")
	for _, want := range []string{"of another group", "n3/groups/2 holds no raft log", "[exit 2]"} {
		if !strings.Contains(got, want) {
			t.Errorf("it does not say %q: %s", want, got)
		}
	}
	if got := execute(t, "raft --group 2 --diff data"); !strings.Contains(got, "holds no raft log") || strings.Contains(got, "agree") {
		t.Errorf("with --diff it says %s", got)
	}
}

func TestCostOfARaftEntry(t *testing.T) {
	const entries, commands = 200, 50
	t.Chdir(t.TempDir())
	var logs []*raft.Log
	for i := range uint64(entries) {
		logs = append(logs, made(i+1, 1, fsm.Commands, slices.Repeat([][]string{command("SET", "key", "value")}, commands)...))
	}
	keepLog(t, "data/n1/groups/1", raftlog.WAL, false, logs...)
	allocations := func(flags string) float64 {
		return testing.AllocsPerRun(1, func() { execute(t, "raft data -c "+flags) }) / entries
	}
	read, shown, asked := allocations("--index 1"), allocations(""), allocations("-q 'msg matches \"S(E|A)T [a-z]+\"'")
	if text := shown - read; text < commands || text > 4*commands {
		t.Errorf("%.0f allocations for an entry that is left out, and %.0f more for one with %d commands that is shown", read, text, commands)
	}
	if asked > shown+25 {
		t.Errorf("a query takes %.0f allocations for each entry", asked-shown)
	}
}
