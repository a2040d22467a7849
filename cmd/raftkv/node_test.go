package main

import (
	"io"
	"os"
	"path/filepath"
	"testing"
)

// A token that a shell writes to a file is for its owner alone, even if none was made.
func TestTokensAreWrittenPrivately(t *testing.T) {
	f, err := os.OpenFile(filepath.Join(t.TempDir(), "token"), os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if run(t.Context(), []string{"node", "invite", "--data", t.TempDir()}, f, io.Discard) == 0 {
		t.Error("a token of no cluster")
	}
	if is, err := f.Stat(); err != nil || is.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", is.Mode(), err)
	}
}
