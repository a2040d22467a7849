//go:build long

package manual

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/kvtest"
	"raftkv/tests/cluster"
)

// installPrograms puts the programs under test first in PATH.
func installPrograms(t *testing.T) {
	t.Setenv("PATH", filepath.Dir(cluster.Binary(t))+":"+os.Getenv("PATH"))
}

// Each example of the page ends as the page shows, outside the source tree. So do the files of docs/examples, which it links to.
func TestApplicationExamples(t *testing.T) {
	installPrograms(t)
	root, rootErr := filepath.Abs(source)
	page, readErr := os.ReadFile(filepath.Join(root, "docs/fault-tests.md"))
	blocks, _, err := blocksOf(string(page))
	if err := errors.Join(rootErr, readErr, err); err != nil {
		t.Fatal(err)
	}
	// Debian's package belongs to Debian's Python, which may not be the first one.
	const unittest = `P=python3; $P -c 'import redis' || P=/usr/bin/python3; raftkv exec --fail-unused-faults -- $P -m unittest`
	for _, example := range []struct {
		file, command string // without a command on the page, the file is in docs/examples
		want          string // in the output of such a file
		exit          int
		script        string
	}{
		{"test_visits.py", "test_visits.py", "", 1, unittest},
		{"test_orders.py", "", "OK", 0, unittest},
		{"visits.test.js", "", "'2' !== '1'", 1, `cp "$0"/tests/clients/testdata/libraries/package*.json .
			npm ci --ignore-scripts --no-audit --no-fund --prefer-offline; raftkv exec --fail-unused-faults -- node --test visits.test.js`},
		{"visits_test.go", "$ go test", "", 1, `go mod init visits; cp "$0/go.sum" .; go mod edit -replace raftkv="$0" -require raftkv@v0.0.0
			go test -mod=mod -vet=off`},
	} {
		t.Run(example.file, func(t *testing.T) {
			code, want := "", example.want
			if example.command == "" {
				text, err := os.ReadFile(filepath.Join(root, "docs/examples", example.file))
				if err != nil {
					t.Fatal(err)
				}
				code = string(text)
			} else {
				// The code is in the block before its command.
				at := slices.IndexFunc(blocks, func(b block) bool { return strings.Contains(strings.Join(b.text, "\n"), example.command) }) - 1
				shown := blocks[at+1].text
				code, want = strings.Join(blocks[at].text, "\n"), strings.TrimSpace(shown[len(shown)-1])
			}
			cmd := exec.CommandContext(t.Context(), "sh", "-ec", example.script, root)
			cmd.Dir = t.TempDir()
			if err := os.WriteFile(filepath.Join(cmd.Dir, example.file), []byte(code), 0o600); err != nil {
				t.Fatal(err)
			}
			if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != example.exit || !strings.Contains(string(out), want) {
				t.Errorf("want exit code %d and %q, got %v:\n%s", example.exit, want, err, out)
			}
		})
	}
}

func TestFaultsThroughNodes(t *testing.T) {
	installPrograms(t)
	const password = `a"b`
	c := kvtest.Start(t, "--password="+password)
	do := func(node int, line string) string {
		conn, err := nodeclient.Redis{Password: password}.Dial(c.Nodes[node].Standalone)
		if err != nil {
			return "refused"
		}
		defer conn.Close()
		r, err := conn.Do(cluster.Patience, strings.Fields(line))
		if err != nil {
			return "closed"
		}
		return string(r.Str)
	}
	want := func(node int, line string, replies ...string) {
		t.Helper()
		if got := do(node, line); !slices.Contains(replies, got) {
			t.Fatalf("n%d: %s: %q, want one of %q", node+1, line, got, replies)
		}
	}
	serves := func(node int) {
		t.Helper()
		cluster.Eventually(t, "the value", func() error {
			if got := do(node, "GET k"); got != "2" {
				return errors.New(got)
			}
			return nil
		})
	}
	c.Fault("lose-reply ECHO once")
	want(1, "ECHO a", "closed")
	want(2, "ECHO a", "a") // once is for the cluster, not for each node
	cluster.Eventually(t, "a write", func() error {
		if got := do(0, "SET k 2"); got != "OK" {
			return errors.New(got)
		}
		return nil
	})

	c.Fault("kill n2")
	want(1, "PING", "refused")
	want(0, "RAFTKV.FAULT HEAL", "")
	want(1, "PING", "PONG")

	want(0, "RAFTKV.FAULT kill n1", "") // it answers first
	want(0, "PING", "refused", "closed")
	c.Heal()
	want(0, "PING", "PONG")

	// The node answers before the fault is in effect, and a HEAL at another node must not overtake the fault.
	for _, line := range slices.Repeat([]string{"kill n3", "pause n3"}, 3) {
		want(2, "RAFTKV.FAULT "+line, "")
		want(0, "RAFTKV.FAULT HEAL", "")
		want(2, "PING", "PONG")
	}

	want(0, "RAFTKV.FAULT cut leader n9", `ERR unknown node "n9" (nodes: n1, n2, n3)`) // so it has found the leader

	begun := time.Now()
	want(2, "RAFTKV.FAULT pause n3 for 500ms", "")
	want(2, "PING", "PONG")
	if took := time.Since(begun); took < 500*time.Millisecond {
		t.Errorf("the paused node answered after %v", took)
	}

	c.Fault("kill-all for 100ms")
	want(0, "PING", "refused", "closed")
	serves(0)
}

// The test takes the place of a node that is paused after it has started the helper, and so never closes the helper's input.
func TestHealWaitsForAFaultOfAPausedNode(t *testing.T) {
	installPrograms(t)
	c := kvtest.Start(t)
	helper := exec.CommandContext(t.Context(), "raftkv", "helper", "fault", c.Dir, "kill n3")
	input, err := helper.StdinPipe()
	output, err2 := helper.StdoutPipe()
	if err := errors.Join(err, err2, helper.Start()); err != nil {
		t.Fatal(err)
	}
	if _, err := bufio.NewReader(output).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "raftkv", "fault", "heal", "--data", c.Dir).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "n3 is running again") {
		t.Errorf("heal: %v\n%s", err, out)
	}
	if err := errors.Join(input.Close(), helper.Wait()); err != nil {
		t.Fatal(err)
	}
	if _, err := cluster.DoAt(c.Nodes[2].Standalone, "PING"); err != nil {
		t.Errorf("n3 is down after the heal: %v", err)
	}
}

func TestExecReportsTheUseOfFaults(t *testing.T) {
	installPrograms(t)
	const script = `raftkv fault lose-reply INCR once; raftkv fault delay-reply 1ms key a; raftkv fault uncertain DEL 1%
		for key in a a a b; do raftkv set $key 1; done; raftkv fault restart n1`
	for flag, code := range map[string]int{"--fail-unused-faults=false": 0, "--fail-unused-faults": 125} {
		cmd := exec.CommandContext(t.Context(), "raftkv", "exec", "--nodes=1", flag, "--", "sh", "-ec", script)
		out, _ := cmd.CombinedOutput()
		for _, want := range []string{`warning: "lose-reply INCR once" never fired; commands seen instead: `, `"delay-reply 1ms key a" fired `,
			`raftkv: "uncertain DEL 1%" fired 0 times`} {
			if !strings.Contains(string(out), want) || cmd.ProcessState.ExitCode() != code {
				t.Errorf("%s: want exit code %d and %q, got %v:\n%s", flag, code, want, cmd.ProcessState, out)
			}
		}
	}
}

// Even a short test meets the fault that lets a lock expire under its holder.
func TestExecWithAllFaultsBeginsByDelayingReplies(t *testing.T) {
	installPrograms(t)
	const script = `until raftkv fault list | grep delay-reply; do [ $((tries += 1)) -lt 100 ] || exit 1; sleep 0.05; done`
	out, err := exec.CommandContext(t.Context(), "raftkv", "exec", "--faults=all", "--gap=50ms", "--", "sh", "-ec", script).CombinedOutput()
	first := regexp.MustCompile(`raftkv: +[\d.]+s +(\S+)`).FindSubmatch(out)
	if err != nil || first == nil || string(first[1]) != "delay-reply" {
		t.Errorf("%v:\n%s", err, out)
	}
}

func TestExecPointsToTheEvidence(t *testing.T) {
	installPrograms(t)
	t.Setenv("TMPDIR", t.TempDir())
	const script = `visit() { redis-cli -e -p $REDIS_PORT incrby visits 4711; }
		raftkv fault lose-reply key visits once; visit || visit; [ $(raftkv get visits) = 4711 ]`
	out, err := exec.CommandContext(t.Context(), "raftkv", "exec", "--keep", "--", "sh", "-ec", script).CombinedOutput()
	ending := regexp.MustCompile(`lose-reply: INCRBY "visits" from "127.0.0.1:\d+"\n.* see .(logfilter raft --key visits .*).\n$`)
	hit := ending.FindSubmatch(out)
	if err == nil || hit == nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	out, err = exec.CommandContext(t.Context(), "sh", "-c", string(hit[1])+" --node n1").CombinedOutput()
	if strings.Count(string(out), "incrby visits 4711") != 2 {
		t.Errorf("%s: %v:\n%s", hit[1], err, out)
	}
}

func TestKilledExecLeavesNothing(t *testing.T) {
	script := `"$0" fault pause n1 >&2; echo "$RAFTKV_DATA $REDIS_HOST:$REDIS_PORT"; exec sleep 600`
	cmd := exec.CommandContext(t.Context(), cluster.Binary(t), "exec", "--nodes=1", "--", "sh", "-c", script, cluster.Binary(t))
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	if err := errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	var dir, addr string
	if _, err := fmt.Fscan(bufio.NewReader(out), &dir, &addr); err != nil {
		t.Fatal(err)
	}
	cmd.Process.Kill()
	cmd.Wait()
	cluster.Eventually(t, "the end of the cluster", func() error {
		if conn, err := net.Dial("tcp", addr); err == nil {
			conn.Close()
			return errors.New("the node listens")
		}
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
			return errors.New("the folder exists")
		}
		return nil
	})
}
