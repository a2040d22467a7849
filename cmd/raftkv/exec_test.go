package main

import (
	"testing"

	"raftkv/kv/admin/localcluster"
)

func TestExecRefusesBeforeStarting(t *testing.T) {
	want(t, exitMisuse, []string{"missing command"}, "exec")
	want(t, exitMisuse, []string{"must be 1 to 10"}, "exec", "--nodes=11", "--", "true")
	want(t, exitMisuse, []string{"valid fault classes:"}, "exec", "--faults=explode", "--", "true")
	want(t, exitNotFound, []string{"command not found"}, "exec", "--faults", "--", "no-such-command", "--nodes=11")
}

func TestHelperDeletesOnlyTemporaryClusters(t *testing.T) {
	dir := t.TempDir()
	want(t, exitFailure, []string{"no cluster"}, "helper", "destroy", dir)
	c, err := localcluster.Open(dir, "raftkv")
	if err == nil {
		err = c.Create(localcluster.Spec{Nodes: 1, RedisPort: 7001, HTTPPort: 8001, PeerPort: 9001})
	}
	if err != nil {
		t.Fatal(err)
	}
	want(t, exitFailure, nil, "helper", "destroy", dir)
	if _, err := c.Nodes(); err != nil {
		t.Error(err)
	}
}
