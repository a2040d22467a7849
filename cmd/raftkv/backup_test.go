package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Ctrl-C that comes when a backup is whole takes nothing back.
func TestBackupThatIsWholeWasNotInterrupted(t *testing.T) {
	data, ports := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	want(t, 0, nil, "set", "a", "1", "--data", data)
	interruptAfter(t, "SET", 1, 0, "backup", "-", "--format=resp", "--data", data)
}

// A key that the cluster does not take keeps a new one neither from its start nor from an end of its restore: the
// next start would bring back what was deleted since.
func TestBeginsWithoutKeysThatAreTooLong(t *testing.T) {
	file := filepath.Join(t.TempDir(), "commands")
	if err := os.WriteFile(file, []byte("set a 1\n*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$2097152\r\n"+strings.Repeat("x", 2<<20)+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	data, ports := newFolder(t, 1)
	want(t, exitFailure, []string{"rejected 1 key", "1 key restored", "the cluster is running"},
		append([]string{"up", "--detach", "--data", data, "--max-value=1mb", "--restore", file}, ports...)...)
	want(t, 0, nil, "del", "a", "--data", data)
	want(t, 0, nil, "down", "--data", data)
	want(t, 0, nil, "up", "--detach", "--data", data)
	want(t, exitFailure, []string{"not found"}, "get", "a", "--data", data)
}

// Who names a folder is told so before all keys are copied.
func TestBackupIntoFolder(t *testing.T) {
	data, ports := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	want(t, exitMisuse, []string{"give the path of a file"}, "backup", t.TempDir(), "--data", data)
}
