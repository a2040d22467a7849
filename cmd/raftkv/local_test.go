package main

import (
	"net"
	"testing"

	"raftkv/kv/admin/localcluster"
)

func TestNodeStartSaysThatItsPortIsTaken(t *testing.T) {
	data, ports := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	want(t, 0, nil, "node", "kill", "n1", "--data", data)
	l, err := net.Listen("tcp", nodesOf(t, data)[0].HTTP)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	want(t, exitFailure, []string{"uses port", "nothing was started", "stop the process that uses them"}, "node", "start", "n1", "--data", data)
	wantAll(t, data, localcluster.Dead)
}
