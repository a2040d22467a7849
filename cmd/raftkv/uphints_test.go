package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestHintsAskForThePassword(t *testing.T) {
	data, ports := newFolder(t, 1)
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("open-sesame-42\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, flags := range [][]string{append(ports, "--password-file", file), nil} { // the second start remembers the file
		hints := []string{"--askpass set a 1", "curl -u default http", "redis://default:PASSWORD@", "RAFTKV_PASSWORD"}
		if r := want(t, 0, hints, append([]string{"up", "--detach", "--data", data}, flags...)...); strings.Contains(r.stdout, "sesame") {
			t.Errorf("the hints show the password:\n%s", r.stdout)
		}
		want(t, 0, nil, "down", "--data", data)
	}
}

func TestHintsNameNoRemovedNode(t *testing.T) {
	data, ports := newFolder(t, 2)
	want(t, 0, []string{"node kill n1"}, append([]string{"up", "--detach", "--data", data, "--groups=1", "--copies=1"}, ports...)...)
	want(t, 0, nil, "node", "drain", "n1", "--wait", "--data", data)
	want(t, 0, nil, "node", "stop", "n1", "--data", data)
	want(t, 0, nil, "node", "remove", "n1", "--data", data)
	want(t, 0, nil, "down", "--data", data)
	want(t, 0, []string{"node kill n2"}, "up", "--detach", "--data", data)
}
