package descriptor_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"raftkv/kv/platform/descriptor"
)

// A node reads its configuration again at SIGHUP, and its certificates for the page. A second open of the pipe would block.
func TestAPipeKeepsItsContent(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	written := make(chan error)
	go func() { written <- os.WriteFile(path, []byte("content"), 0o600) }()
	for range 2 {
		if got, err := descriptor.ReadFile(path); err != nil || string(got) != "content" {
			t.Errorf("got %q, %v", got, err)
		}
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
}
