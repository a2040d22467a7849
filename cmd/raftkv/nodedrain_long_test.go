//go:build long

package main

import (
	"testing"

	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
)

// A cluster of `up` grows and shrinks again, and keys stay.
func TestNodesAreAddedAndLeave(t *testing.T) {
	instrumentNodes(t)
	data, _ := newFolder(t, 1)
	base := cluster.FreePorts(t, 6)
	want(t, 0, nil, "up", "--detach", "--data", data, "--nodes=1", "--min-free=1mb",
		"--redis-port="+itoa(base), "--http-port="+itoa(base+2), "--peer-port="+itoa(base+4))
	want(t, 0, nil, "set", "a", "1", "--data", data)
	want(t, 0, []string{"n2 is ready: redis 127.0.0.1:" + itoa(base+1)}, "node", "add", "--data", data)
	want(t, 0, []string{"n1 stopped", "needed to serve all keys"}, "node", "stop", "n1", "--data", data)
	want(t, 0, []string{"n1 is ready"}, "node", "start", "n1", "--data", data)
	want(t, 0, []string{"n2 is drained"}, "node", "drain", "n2", "--wait", "--force", "--data", data)
	want(t, 0, []string{"n2 stopped"}, "node", "stop", "n2", "--data", data)
	want(t, 0, []string{"n2 removed"}, "node", "remove", "n2", "--data", data)
	if nodes := nodesOf(t, data); len(nodes) != 1 {
		t.Errorf("there are still %+v", nodes)
	}
	want(t, 0, nil, "down", "--data", data)
	want(t, 0, nil, "up", "--detach", "--data", data)
	wantAll(t, data, localcluster.Running)
	if r := want(t, 0, nil, "get", "a", "--data", data); r.stdout != "1" {
		t.Errorf("a is %q", r.stdout)
	}
}
