package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"
)

// Each package of the clone has this test. Variables that name the package make it fail, hang or change the tree.
const steered = `package p

import ("os"; "path/filepath"; "testing"; "time")

func chosen(variable string) bool { dir, _ := os.Getwd(); return os.Getenv(variable) == filepath.Base(dir) }

func TestFirst(t *testing.T) {
	if chosen("FAILS") { t.Error("as asked") }
	if chosen("EDITS") { os.WriteFile("edited", nil, 0o600) }
}

func TestSecond(t *testing.T) {
	if chosen("HANGS") { os.WriteFile(os.Getenv("HANGING"), nil, 0o600); time.Sleep(time.Minute) }
}
`

// A clone is a committed module with the packages a and b in one batch, and c in another.
type clone struct {
	t    *testing.T
	tier tier
}

func newClone(t *testing.T) *clone {
	dir := t.TempDir()
	files := fstest.MapFS{"go.mod": {Data: []byte("module m\n")}, ".gitignore": {Data: []byte("/.build/\n")}}
	for _, name := range []string{"a", "b", "c"} {
		files[name+"/p_test.go"] = &fstest.MapFile{Data: []byte(steered)}
	}
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	t.Setenv("RAPID_SEED", "1")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	c := &clone{t, tier{resumable: true, batches: []batch{{name: "ab", packages: "./a ./b"}, {name: "c", packages: "./c"}}}}
	c.git("init")
	c.commit()
	return c
}

func (c *clone) git(args ...string) {
	c.t.Helper()
	if out, err := exec.Command("git", args...).CombinedOutput(); err != nil {
		c.t.Fatalf("git %v: %v\n%s", args, err, out)
	}
}

func (c *clone) commit() {
	c.git("add", ".")
	c.git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--allow-empty", "-m", "change")
}

// want runs r, and checks which packages pass in this call, whether the call passes, and texts in its output.
func (c *clone) want(r *runner, passing string, passes bool, texts ...string) {
	c.t.Helper()
	var out strings.Builder
	r.tier, r.out = c.tier, &out
	passed, err := r.run()
	var ran string
	for line := range strings.Lines(out.String()) {
		if rest, found := strings.CutPrefix(line, "ok  \tm/"); found {
			ran += rest[:1]
		}
	}
	if err != nil || passed != passes || ran != passing {
		c.t.Fatalf("%v; passed is %v after the packages %q, want %v after %q:\n%s", err, passed, ran, passes, passing, &out)
	}
	for _, text := range texts {
		if !strings.Contains(out.String(), text) {
			c.t.Fatalf("want %q in:\n%s", text, &out)
		}
	}
}

// interruptedIn returns a runner that gets Ctrl-C during the second test of a package, when the condition holds.
func (c *clone) interruptedIn(pkg string, condition func() bool) *runner {
	hanging, signals, done := filepath.Join(c.t.TempDir(), "hanging"), make(chan os.Signal, 1), make(chan struct{})
	c.t.Setenv("HANGS", pkg)
	c.t.Setenv("HANGING", hanging)
	go func() {
		defer close(done)
		for ; c.t.Context().Err() == nil; time.Sleep(10 * time.Millisecond) {
			if _, err := os.Stat(hanging); err == nil && condition() {
				signals <- syscall.SIGINT
				return
			}
		}
	}()
	c.t.Cleanup(func() { <-done })
	return &runner{signals: signals}
}

// recorded returns a condition: the results of the first batch contain a text.
func recorded(text string) func() bool {
	return func() bool {
		files, _ := filepath.Glob(".build/results/*/ab.jsonl")
		results, _ := os.ReadFile(strings.Join(files, ""))
		return strings.Contains(string(results), text)
	}
}

func TestShardsAddUpToOneVerdict(t *testing.T) {
	c := newClone(t)
	c.want(&runner{shard: "2/2"}, "c", true, "not run, or only in part: ab\nINCOMPLETE")
	c.want(&runner{shard: "2/2"}, "", true, "\nINCOMPLETE")
	c.want(&runner{shard: "1/2"}, "ab", true, "\nPASS")
	c.want(&runner{}, "", true, "\nPASS")
	c.want(&runner{patterns: []string{"./b"}}, "b", true, "\nPASS")
}

func TestInterruptedRunResumes(t *testing.T) {
	c := newClone(t)
	c.want(c.interruptedIn("b", recorded(`"./a"`)), "a", false, "not run, or only in part: ab, c\nINTERRUPTED")
	t.Setenv("HANGS", "")
	files, _ := filepath.Glob(".build/results/*/ab.jsonl")
	results, err := os.ReadFile(files[0])
	if err != nil || os.WriteFile(files[0], append(results, "\n{\"Package\":\"./b\",\"Fini"...), 0o600) != nil { // a torn line
		t.Fatal(err)
	}
	c.want(&runner{}, "bc", true, "\nPASS")
}

func TestFailureStaysWithItsCommit(t *testing.T) {
	const failure = "failed: ./a  TestFirst (batch ab, SEED=1)\n"
	c := newClone(t)
	t.Setenv("FAILS", "a")
	c.want(c.interruptedIn("a", recorded("TestFirst")), "", false, failure, "\nFAIL")
	t.Setenv("FAILS", "")
	t.Setenv("HANGS", "")
	c.want(&runner{}, "abc", false, failure, "\nFAIL")
	c.want(&runner{patterns: []string{"./a"}}, "a", false, failure, "\nFAIL")
	t.Setenv("RAPID_SEED", "2")
	c.want(&runner{shard: "2/2"}, "c", false, failure, "\nFAIL")
	c.commit()
	c.want(&runner{}, "abc", true, "\nPASS")
}

func TestChangedTreeReusesAndRecordsNothing(t *testing.T) {
	c := newClone(t)
	t.Setenv("EDITS", "b")
	c.want(&runner{}, "abc", true, "The tree has changed since commit")
	t.Setenv("EDITS", "")
	c.want(&runner{}, "abc", true, "is not recorded")
	c.git("clean", "--force")
	c.want(&runner{shard: "2/2"}, "c", true)
}

func TestOnlyTheLongTierReusesResults(t *testing.T) {
	for name, tier := range tiers {
		if tier.resumable != (name == "long") {
			t.Errorf("%s: resumable is %v", name, tier.resumable)
		}
	}
	c := newClone(t)
	c.want(&runner{}, "abc", true)
	c.tier.resumable = false
	c.want(&runner{}, "abc", true)
}

func TestBatchSkipsTheTestsOfAnother(t *testing.T) {
	c := newClone(t)
	t.Setenv("FAILS", "a")
	c.tier.batches = []batch{{name: "rest", packages: "./a", skip: "TestFirst"}, {name: "first", packages: "./a", tests: "TestFirst"}}
	c.want(&runner{}, "a", false, "\n\nfailed: ./a  TestFirst (batch first, SEED=1)\nFAIL")
}
