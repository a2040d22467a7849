package main

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func occupy(t *testing.T, addr string) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func TestChosenStandalonePortNeverMoves(t *testing.T) {
	data, ports := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	chosen := nodesOf(t, data)[0].Standalone
	want(t, 0, nil, "down", "--data", data)
	other := occupy(t, chosen)
	for _, start := range []string{"up --detach", "node start n1"} {
		want(t, exitFailure, []string{"ports are in use", "--standalone-port"}, append(strings.Fields(start), "--data", data)...)
	}
	other.Close()
	want(t, 0, []string{"redis://" + chosen}, "up", "--detach", "--data", data)
	want(t, 0, nil, "down", "--data", data)

	// Releases up to 1.4.0 do not record the choice.
	path := filepath.Join(data, "cluster.json")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	writeConfig(t, path, strings.Replace(string(text), `"standalone_chosen": true,`, "", 1))
	occupy(t, chosen)
	want(t, 0, []string{chosen + " is in use, so the standalone port of n1 has moved to"}, "up", "--detach", "--data", data)
}
