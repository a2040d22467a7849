package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/kv"
	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/release"
	"raftkv/tests/cluster"
)

// asProgram makes this test's program act as raftkv: `up` starts its nodes so. Its value is the path
// of a program to become. A node with the race detector takes several times as much of the processor.
const asProgram = "RUN_TEST_AS_RAFTKV"

const itself = "itself"

func TestMain(m *testing.M) {
	if program := os.Getenv(asProgram); program != "" && !slices.Contains(os.Args, "-test.fuzzworker") {
		if program != itself {
			panic(syscall.Exec(program, os.Args, os.Environ()))
		}
		main()
		return
	}
	program := itself
	if dir := os.Getenv("RAFTKV_TEST_PROGRAMS"); dir != "" {
		program = filepath.Join(dir, "raftkv")
	}
	os.Setenv(asProgram, program)
	cluster.Main(m)
}

// instrumentNodes makes the test's nodes run this program, so that the race detector sees them.
func instrumentNodes(t *testing.T) { t.Setenv(asProgram, itself) }

// result is what a command answered.
type result struct {
	code           int
	stdout, stderr string
}

func call(t *testing.T, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Patience)
	defer cancel()
	var stdout, stderr bytes.Buffer
	code := run(ctx, args, &stdout, &stderr)
	return result{code, stdout.String(), stderr.String()}
}

// want calls a command and checks its exit code and texts in what it says.
func want(t *testing.T, code int, texts []string, args ...string) result {
	t.Helper()
	r := call(t, args...)
	if r.code != code {
		t.Fatalf("raftkv %s: exit code %d, want %d\n%s%s", strings.Join(args, " "), r.code, code, r.stdout, r.stderr)
	}
	for _, text := range texts {
		if !strings.Contains(r.stdout+r.stderr, text) {
			t.Fatalf("raftkv %s: says nothing of %q:\n%s%s", strings.Join(args, " "), text, r.stdout, r.stderr)
		}
	}
	return r
}

// soon wants a command to say texts, before long: a busy machine may bring an election at any time.
func soon(t *testing.T, texts []string, args ...string) {
	t.Helper()
	cluster.Eventually(t, strings.Join(args, " "), func() error {
		r := call(t, args...)
		for _, text := range texts {
			if r.code != 0 || !strings.Contains(r.stdout, text) {
				return fmt.Errorf("it says nothing of %q: %+v", text, r)
			}
		}
		return nil
	})
}

// newFolder returns the path of a folder for a cluster, and flags of `up` with
// ports that are free. What runs there at the end of the test is killed.
func newFolder(t *testing.T, nodes int) (data string, ports []string) {
	t.Helper()
	data = filepath.Join(t.TempDir(), "data")
	base := cluster.FreePorts(t, 4*nodes)
	t.Cleanup(func() {
		for _, n := range nodesOf(t, data) {
			if err := openData(t, data).Kill(n.ID); err != nil {
				t.Error(err)
			}
		}
	})
	return data, []string{
		"--nodes=" + itoa(nodes), "--redis-port=" + itoa(base), "--http-port=" + itoa(base+nodes), "--peer-port=" + itoa(base+2*nodes),
		"--min-free=1mb", "--standalone-port=" + itoa(base+3*nodes),
	}
}

func openData(t *testing.T, data string) *localcluster.Cluster {
	t.Helper()
	local := localCluster{data}
	c, err := local.open("")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// nodesOf lists the nodes of the cluster in data, none if there is no cluster.
func nodesOf(t *testing.T, data string) []localcluster.Node {
	t.Helper()
	nodes, err := openData(t, data).Nodes()
	if err != nil && !errors.Is(err, localcluster.ErrNoCluster) {
		t.Fatal(err)
	}
	return nodes
}

func wantAll(t *testing.T, data string, state localcluster.State) {
	t.Helper()
	for _, n := range nodesOf(t, data) {
		if n.State() != state {
			t.Errorf("%s is %s, want %s", n.ID, n.State(), state)
		}
	}
}

func itoa(n int) string { return strconv.Itoa(n) }

func TestEveryCommandHasHelp(t *testing.T) {
	seen := 0
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		seen++
		args := append(strings.Fields(c.CommandPath())[1:], "--help")
		if c.Example == "" || c.Short == "" {
			t.Errorf("%s has no example or no description", c.CommandPath())
		}
		want(t, 0, []string{"Examples:", "RAFTKV_LOG_LEVEL"}, args...)
		for _, child := range c.Commands() {
			visit(child)
		}
	}
	visit(newRoot())
	if seen < 13 {
		t.Errorf("only %d commands", seen)
	}
}

func TestMisuse(t *testing.T) {
	for _, test := range []struct{ args, says string }{
		{"bogus", `unknown command "bogus"`},
		{"statu", "did you mean status"},
		{"node bogus", `unknown command "bogus" for "raftkv node"`},
		{"dump bogus", `unknown command "bogus" for "raftkv dump"`},
		{"node kill", "takes ID"},
		{"node kill n1 n2", "takes ID"},
		{"up now", `unexpected argument "now"`},
		{"up --bogus", "unknown flag"},
		{"up --log-store=paper", "wal, boltdb"},
		{"up --profile=moon", "local, wan"},
		{"up --max-memory=lots", "512mb"},
		{"up --nodes=0", "1 to 100"},
		{"up --redis-port=7001 --http-port=7002", "port 7002 would be both"},
		{"up --nodes=x", `invalid argument "x" for "--nodes" flag: expected a number`},
		{"up --nodes=99999999999999999999", "the number is out of range"},
		{"up --nodes=0 --ui-port=70000", "the number is out of range"},
		{"up --trace-sample=-1", "expected a number, 0 or more"},
		{"up --pprof=x", "expected true or false"},
		{"up --hang-timeout=5", "expected a duration such as 10s"},
		{"up --replace-after=-1s", "--replace-after -1s: must be at least 1s"},
		{"up --replace-after=0s", "--replace-after 0s: must be at least 1s"},
		{"serve --data=x --bootstrap --replace-after=0", "--replace-after 0s: must be at least 1s"},
		{"status --watch --json", "cannot be combined with --all or --json"},
		{"serve", "--data DIR"},
		{"serve --data=x --bootstrap --join-token=a", "give one of them"},
		{"serve --data=x --bootstrap --join=a:1 --restore=b", "start without --restore"},
	} {
		want(t, exitMisuse, []string{test.says, "--help' for usage"}, strings.Fields(test.args)...)
	}
}

func TestEnvironment(t *testing.T) {
	t.Setenv("RAFTKV_REDIS_PORT", "7101")
	t.Setenv("RAFTKV_HTTP_PORT", "8101")
	t.Setenv("RAFTKV_PPROF", "")
	f := pflag.NewFlagSet("up", pflag.ContinueOnError)
	redis, web, pprof := f.Int("redis-port", 1, ""), f.Int("http-port", 2, ""), f.Bool("pprof", false, "")
	if err := f.Parse([]string{"--http-port=8201"}); err != nil {
		t.Fatal(err)
	}
	if err := fromEnvironment(f); err != nil {
		t.Fatal(err)
	}
	if *redis != 7101 || *web != 8201 || *pprof {
		t.Errorf("redis-port %d, http-port %d, pprof %v", *redis, *web, *pprof)
	}
	t.Setenv("RAFTKV_HISTORY", "a file of 'raftkv check'")
	t.Setenv("RAFTKV_KEEP_HISTORY", "x")
	want(t, exitMisuse, []string{"RAFTKV_KEEP_HISTORY=x"}, "up")
	t.Setenv("RAFTKV_KEEP_HISTORY", "")
	t.Setenv("RAFTKV_PROFILE", "moon")
	want(t, exitMisuse, []string{"RAFTKV_PROFILE=moon"}, "up")
	t.Setenv("RAFTKV_PROFILE", "")
	t.Setenv("RAFTKV_NODES", "x")
	want(t, exitMisuse, []string{`RAFTKV_NODES=x: invalid argument "x" for "--nodes" flag: expected a number`}, "up")
}

func TestSizes(t *testing.T) {
	for text, bytes := range map[string]int64{
		"0": 0, "4096": 4096, "1b": 1, "3k": 3 << 10, "512mb": 512 << 20, "2GB": 2 << 30, "1GiB": 1 << 30,
		"1.5gb": 1536 << 20, ".5m": 512 << 10, "0.1kb": 103, "0.0001kb": 1,
	} {
		var s size
		if err := s.Set(text); err != nil || int64(s) != bytes {
			t.Errorf("%s: %d, %v", text, s, err)
		}
		var again size
		if err := again.Set(s.String()); err != nil || again != s {
			t.Errorf("%s is shown as %s, which is %d, %v", text, &s, again, err)
		}
	}
	for _, text := range []string{"", "mb", "-1", "1.5", "1.5b", "1,5gb", "1.2.3gb", ".gb", "1e3", "nan", "inf", "1tb", "99999999999gb"} {
		if err := new(size).Set(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestVersion(t *testing.T) {
	want(t, 0, []string{"raftkv " + release.Version, "go1."}, "version")
	want(t, 0, []string{`"version":"` + release.Version}, "version", "--json")
	want(t, 0, []string{"raftkv " + versionText()}, "--version")
}

// Shells leave --data=~/x as it is.
func TestHomeInData(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	want(t, exitFailure, []string{"no cluster found in " + filepath.Join(home, "x")}, "status", "--data=~/x")
}

// What a node waits for is said in its own words.
func TestWaitsFor(t *testing.T) {
	for err, says := range map[error]string{kv.ErrNoLeader: "most of them must run", kv.ErrUnserved: "--initial-nodes", kv.ErrClosing: "shutting down; try again"} {
		if got := waitsFor(err); !strings.Contains(got.Error(), says) || !errors.Is(got, err) {
			t.Errorf("%v: %v, want %s", err, got, says)
		}
	}
}
