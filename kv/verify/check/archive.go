package check

import (
	"errors"
	"os"
	"path/filepath"

	"raftkv/kv/verify/history"
)

// archive is the file that a run's history is written to. Runs of hours would fill
// the disk: beyond maxArchive the file is set aside and replaces the one before.
// Not safe for concurrent use.
type archive struct {
	path string
	file *os.File
	size int64
	err  error // the first
}

// maxArchive is how large the file may become, in bytes.
const maxArchive = 512 << 20

func newArchive(dir string) (*archive, error) {
	a := &archive{path: filepath.Join(dir, "history.jsonl")}
	earlier, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, f := range earlier { // they would seem to belong to this run
		if path := filepath.Join(dir, f.Name()); path == a.older() || violationFile.MatchString(f.Name()) {
			if err := os.Remove(path); err != nil {
				return nil, err
			}
		}
	}
	a.file, err = create(a.path)
	return a, err
}

// create makes a file for its owner alone: keys and values are in it.
func create(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := f.Chmod(0o600); err != nil { // it was there before
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (a *archive) older() string { return a.path + ".older" }

// Write counts what is written.
func (a *archive) Write(b []byte) (int, error) {
	n, err := a.file.Write(b)
	a.size += int64(n)
	return n, err
}

func (a *archive) add(ops []history.Operation) {
	if a.err == nil {
		a.err = history.Write(a, ops)
	}
	if a.err != nil || a.size < maxArchive {
		return
	}
	if a.err = errors.Join(a.file.Close(), os.Rename(a.path, a.older())); a.err == nil {
		a.size = 0
		a.file, a.err = create(a.path)
	}
}

func (a *archive) close() { a.file.Close() }
