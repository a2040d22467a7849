package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRunRefusesBeforeStarting(t *testing.T) {
	file := filepath.Join(t.TempDir(), "my.scenario")
	if err := os.WriteFile(file, []byte("GET x\nsequence resets for 1s\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	want(t, exitMisuse, []string{"see --list"}, "run")
	want(t, exitUndecided, []string{"did you mean figure-8"}, "run", "stale-leader", "figure8")
	want(t, exitUndecided, []string{"no such file"}, "run", "missing.scenario")
	want(t, exitUndecided, []string{"my.scenario:2", "add --sim"}, "run", file)
	want(t, exitUndecided, []string{"add --sim"}, "run", "--unsafe=lying-disk", "pre-vote")
	want(t, exitUndecided, []string{"no such file"}, "run", "--junit", filepath.Join(file+".d", "report.xml"), "pre-vote")
	want(t, 0, []string{"lost-reply", "no-sessions"}, "run", "--list")
	want(t, 0, []string{"# A deposed leader", "isolate $old"}, "run", "--print", "stale-leader")
}
