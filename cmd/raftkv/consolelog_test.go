package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/logline"
	"raftkv/tests/cluster"
)

func TestCrashIsFoundAfterTheConsoleWasRotated(t *testing.T) {
	data, ports := newFolder(t, 1)
	up := append([]string{"up", "--detach", "--data", data}, ports...)
	want(t, 0, nil, up...)
	want(t, 0, nil, "down", "--data", data)
	want(t, 0, nil, up...) // this process's output does not begin at the start of the file
	n := nodesOf(t, data)[0]
	path := filepath.Join(n.Dir, "console.log")
	for _, rotate := range []func() error{
		func() error { return os.Rename(path, path+".1") },
		func() error { return os.Remove(path) },
		func() error { return os.Truncate(path, 0) },
	} {
		if err := rotate(); err != nil {
			t.Fatal(err)
		}
		cluster.Eventually(t, "a new console", func() error {
			if text, err := os.ReadFile(path); !strings.Contains(string(text), logline.ConsoleRuns) {
				return errors.Join(errors.New("the node has not written to it"), err)
			}
			return nil
		})
	}
	if err := syscall.Kill(n.PID, syscall.SIGABRT); err != nil {
		t.Fatal(err)
	}
	cluster.Eventually(t, "the crash", func() error {
		if n.State() != localcluster.Dead {
			return errors.New("the node runs")
		}
		return nil
	})
	if said := n.Complaint(); !strings.HasPrefix(said, "SIGABRT") {
		t.Errorf("its last output: %s", said)
	}
}
