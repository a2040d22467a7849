package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"raftkv/kv/platform/diskfile"
)

// A folder whose node has met another process with its identity must not run again (kv/cluster/join/twin.go). Only the existence
// of the file that records this counts; its text is for the operator. The file's name has the incarnation, so it does not apply to
// the new identity that `raftkv recover` gives the folder.

// RefusalPath returns the file that keeps this identity from running in a data folder.
func (id *Identity) RefusalPath(dir string) string {
	return filepath.Join(dir, "refused-"+id.Incarnation)
}

// RecordRefusal durably marks the folder as refused.
func (id *Identity) RecordRefusal(dir, reason string) error {
	f, err := os.OpenFile(id.RefusalPath(dir), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	_, _ = fmt.Fprintln(f, reason) // a full disk may have room only for the empty file
	_ = f.Sync()
	return diskfile.SyncDir(dir)
}

// Refusal reports whether the folder is marked as refused. The reason may be empty.
func (id *Identity) Refusal(dir string) (reason string, refused bool, err error) {
	text, err := os.ReadFile(id.RefusalPath(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return "", false, nil
	}
	return strings.TrimSpace(string(text)), err == nil, err
}
