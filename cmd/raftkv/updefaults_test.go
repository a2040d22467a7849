package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestOnlyNewClustersGetTheSmallHistory(t *testing.T) {
	data, ports := newFolder(t, 1)
	restart := func(history string, flags ...string) {
		t.Helper()
		want(t, 0, nil, slices.Concat([]string{"up", "--detach", "--data", data}, ports, flags)...)
		want(t, 0, nil, "down", "--data", data)
		if got := flagOf(nodesOf(t, data), "history"); got != history {
			t.Errorf("after up %s the history is %q, want %q", strings.Join(flags, " "), got, history)
		}
	}
	restart("1h,128mb")
	restart("2h,1gb", "--history=2h,1gb")
	restart("2h,1gb")
	if err := os.Remove(filepath.Join(data, "cluster.json")); err != nil {
		t.Fatal(err)
	}
	restart("") // the default of serve, as in the folders of earlier releases
	restart("")
}
