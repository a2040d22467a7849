package main

import (
	"os"
	"testing"
)

func TestExecRefusesBeforeStarting(t *testing.T) {
	want(t, exitMisuse, []string{"takes a command"}, "exec")
	want(t, exitMisuse, []string{"take 1 to 10"}, "exec", "--nodes=11", "--", "true")
	want(t, exitMisuse, []string{"no class of faults"}, "exec", "--faults=explode", "--", "true")
	want(t, exitNotFound, []string{"command not found"}, "exec", "--faults", "--", "no-such-command", "--nodes=11")
}

func TestHelperDeletesOnlyClusters(t *testing.T) {
	dir := t.TempDir()
	want(t, exitFailure, []string{"no cluster"}, "helper", "destroy", dir)
	if _, err := os.Stat(dir); err != nil {
		t.Error(err)
	}
}
