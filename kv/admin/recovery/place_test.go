package recovery

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"raftkv/kv/cluster/datadir"
)

const recoveryName = "recovery-20260101T140307.512"

// steps are what installRecovered does to the files, one after the other.
var steps = []func(dir, from, aside string) error{
	func(_, _, aside string) error { return os.Mkdir(aside, 0o700) },
	func(dir, _, aside string) error {
		return os.Rename(filepath.Join(dir, "groups"), filepath.Join(aside, "groups"))
	},
	func(dir, from, _ string) error {
		return os.Rename(filepath.Join(from, "groups"), filepath.Join(dir, "groups"))
	},
	func(dir, _, aside string) error {
		return os.Link(filepath.Join(dir, "secret.json"), filepath.Join(aside, "secret.json"))
	},
	func(dir, from, _ string) error {
		return os.Rename(filepath.Join(from, "secret.json"), filepath.Join(dir, "secret.json"))
	},
	func(dir, _, aside string) error {
		return os.Link(filepath.Join(dir, "node.json"), filepath.Join(aside, "node.json"))
	},
	func(dir, from, _ string) error {
		return os.Rename(filepath.Join(from, "node.json"), filepath.Join(dir, "node.json"))
	},
	func(_, from, _ string) error { return os.Remove(from) },
}

// TestFinishAfterACrash cuts the change of files short after each step.
func TestFinishAfterACrash(t *testing.T) {
	for cut := range len(steps) + 1 {
		dir := filepath.Join(t.TempDir(), "copy [1]")
		from, aside := filepath.Join(dir, recoveryName), filepath.Join(dir, "before-"+recoveryName)
		files(t, dir, "old")
		files(t, from, "new")
		for _, step := range steps[:cut] {
			if err := step(dir, from, aside); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := datadir.FinishRecovery(dir); err != nil {
			t.Fatalf("cut after step %d: %v", cut, err)
		}
		want(t, cut, dir, "new")
		want(t, cut, aside, "old")
		if _, err := os.Stat(from); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("cut after step %d: %s stays: %v", cut, from, err)
		}
	}
}

// TestUndecidedIsForgotten leaves a folder as it was whose recovery had not written all.
func TestUndecidedIsForgotten(t *testing.T) {
	dir := t.TempDir()
	files(t, dir, "old")
	files(t, filepath.Join(dir, recoveryName+".tmp"), "new")
	if aside, err := datadir.FinishRecovery(dir); aside != "" || err != nil {
		t.Fatalf("%q, %v", aside, err)
	}
	want(t, 0, dir, "old")
	if left, _ := filepath.Glob(filepath.Join(dir, "*recovery*")); len(left) > 0 {
		t.Errorf("%q stay", left)
	}
}

// Operators keep their own files in data folders.
func TestOtherNamesAreNoRecovery(t *testing.T) {
	for name, isDir := range map[string]bool{"recovery-n4": true, "recovery-x.tmp": true, "recovery-notes.txt": false, recoveryName: false} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, name)
			files(t, dir, "old")
			if isDir {
				files(t, path, "copy")
			} else if err := os.WriteFile(path, nil, 0o600); err != nil {
				t.Fatal(err)
			}
			if aside, err := datadir.FinishRecovery(dir); aside != "" || err != nil {
				t.Errorf("%q, %v", aside, err)
			}
			want(t, 0, dir, "old")
			if _, err := os.Stat(path); err != nil {
				t.Error(err)
			}
		})
	}
}

func files(t *testing.T, dir, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Join(dir, "groups"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"groups/0", "secret.json", "node.json"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func want(t *testing.T, cut int, dir, content string) {
	t.Helper()
	for _, name := range []string{"groups/0", "secret.json", "node.json"} {
		if b, err := os.ReadFile(filepath.Join(dir, name)); string(b) != content {
			t.Errorf("cut after step %d: %s/%s is %q, want %q; %v", cut, dir, name, b, content, err)
		}
	}
}
