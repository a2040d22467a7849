package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestUpRemembersRestoreThatNeverBegan(t *testing.T) {
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "commands")
	if err := errors.Join(os.WriteFile(file, []byte("SET a 1\n"), 0o600), (&bootstrapRestore{path: file}).prepare(dir, false)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { call(t, "down", "--data", dir) })
	up := []string{"up", "--detach", "--data", dir, "--nodes=1", "--ports=auto", "--min-free=1mb"}
	want(t, exitFailure, []string{"add --restore " + file}, up...)
	want(t, 0, []string{"1 key restored"}, append(up, "--restore", file)...)
}
