package main

// Invariants:
//   - Results are stored, and read, only while the tree is exactly one commit. Otherwise they count for this call alone.
//   - Files only grow, so no later run removes a failure.
//   - A failure is stored as soon as it is known, so an interruption loses none.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// A result describes the end of a package, a failed test of a package that still runs, or the end of a call of `go test`.
type result struct {
	Package  string   `json:",omitempty"` // a folder such as "./kv/node"; empty for a call
	Seed     string   `json:",omitempty"`
	Finished bool     `json:",omitempty"` // the package has ended
	Seconds  float64  `json:",omitempty"`
	Failed   []string `json:",omitempty"` // names of tests, or a reason
	Tests    []test   `json:",omitempty"`
}

// A test is a top-level test that has ended.
type test struct {
	Name    string
	Action  string // "pass", "fail" or "skip"
	Seconds float64
	Notes   []string `json:",omitempty"` // its retries and untried cases, with those of its subtests
}

// records holds the results of a tier. Those of a commit are also in its folder in .build/results: for each batch NAME.jsonl with a
// result in each line, and NAME.log with the output.
type records struct {
	tier    tier
	out     io.Writer
	seed    string
	commit  string              // empty if nothing is stored
	results map[string][]result // by batch, oldest first
	own     map[string][]result // those of this call
}

func openRecords(t tier, out io.Writer) *records {
	r := &records{tier: t, out: out, seed: os.Getenv("RAPID_SEED"), results: map[string][]result{}, own: map[string][]result{}}
	if !t.resumable {
		return r
	}
	r.commit = cleanCommit()
	if r.commit == "" {
		fmt.Fprintln(out, "The tree has uncommitted changes or is no git clone, so this run is not recorded and cannot be resumed.")
	}
	return r
}

// cleanCommit returns the commit that the current folder equals, or "".
func cleanCommit() string {
	changes, err := git("--no-optional-locks", "status", "--porcelain", "--untracked-files=normal")
	if err != nil || len(changes) > 0 {
		return ""
	}
	// In a copy inside another repository, that repository's commit says nothing about these files.
	commit, err := git("rev-parse", "--show-prefix", "--short=12", "HEAD")
	if err != nil || !bytes.HasPrefix(commit, []byte("\n")) {
		return ""
	}
	return strings.TrimSpace(string(commit))
}

func git(args ...string) ([]byte, error) {
	cmd := exec.Command("git", args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not look like a changed tree
	return cmd.Output()
}

// stored reports whether results still belong to the commit. After the first change of the tree they no longer do.
func (r *records) stored() bool {
	if r.commit != "" && cleanCommit() != r.commit {
		fmt.Fprintf(r.out, "The tree has changed since commit %s, so the rest of this run is not recorded.\n", r.commit)
		r.commit, r.results = "", nil
	}
	return r.commit != ""
}

func (r *records) dir() string { return filepath.Join(".build", "results", r.commit) }

func (r *records) appendTo(name string) (*os.File, error) {
	if err := os.MkdirAll(r.dir(), 0o755); err != nil {
		return nil, err
	}
	return os.OpenFile(filepath.Join(r.dir(), name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
}

// openLog returns the file for the output of a batch.
func (r *records) openLog(b batch) (*os.File, error) {
	if !r.stored() {
		return os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	}
	return r.appendTo(b.name + ".log")
}

// load reads the results that all calls have stored for the commit.
func (r *records) load() error {
	if !r.stored() {
		return nil
	}
	r.results = make(map[string][]result)
	for _, b := range r.tier.batches {
		lines, err := os.ReadFile(filepath.Join(r.dir(), b.name+".jsonl"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for line := range bytes.Lines(lines) {
			var read result
			if json.Unmarshal(line, &read) == nil { // the package of a torn line has not finished
				r.results[b.name] = append(r.results[b.name], read)
			}
		}
	}
	return nil
}

func (r *records) add(b batch, added result) error {
	added.Seed = r.seed
	r.own[b.name] = append(r.own[b.name], added)
	if !r.stored() {
		return nil
	}
	r.results[b.name] = append(r.results[b.name], added)
	line, err := json.Marshal(added)
	if err != nil {
		return err
	}
	f, err := r.appendTo(b.name + ".jsonl")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "\n%s", line) // the newline also ends a torn line
	return errors.Join(err, f.Close())
}

// of returns the results of a batch, oldest first.
func (r *records) of(b batch) []result {
	if r.commit == "" {
		return r.own[b.name]
	}
	return r.results[b.name]
}

// latest returns the last finished run of a package with the current seed.
func (r *records) latest(b batch, pkg string) (_ result, found bool) {
	for _, result := range slices.Backward(r.of(b)) {
		if result.Package == pkg && result.Finished && result.Seed == r.seed {
			return result, true
		}
	}
	return result{}, false
}

func (r *records) unfinished(b batch, packages []string) []string {
	return slices.DeleteFunc(slices.Clone(packages), func(pkg string) bool {
		_, found := r.latest(b, pkg)
		return found
	})
}
