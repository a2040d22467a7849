package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

func TestUpAndDown(t *testing.T) {
	data, ports := newFolder(t, 3)
	up := append([]string{"up", "--data", data, "--detach"}, ports...)
	nodesAt := want(t, 0, []string{"Cluster ready: 3 nodes", "redis-cli -c -p", "/v1/kv/a", "status --data " + data}, up...)
	wantAll(t, data, localcluster.Running)
	want(t, 0, []string{"is already running"}, up...)
	if r := call(t, "up", "--data", data); r.code != exitFailure || !strings.Contains(r.stdout, "is already running") {
		t.Errorf("in the foreground, too: %+v", r)
	}
	nodes := nodesOf(t, data)
	var printed addresses
	if r := want(t, 0, nil, append(up, "--json")...); json.Unmarshal([]byte(r.stdout), &printed) != nil || len(printed.Nodes) != 3 ||
		printed.RedisURL != "redis://"+nodes[0].Standalone || printed.Nodes[2].PID != nodes[2].PID {
		t.Fatalf("up --json must print the addresses and nothing else: %+v", r)
	}
	put(t, strings.TrimPrefix(printed.HTTPURL, "http://"), "a", "1")

	var status wire.Status
	r := want(t, 0, nil, "status", "--json", "--addr", nodes[1].HTTP)
	if err := json.Unmarshal([]byte(r.stdout), &status); err != nil || len(status.Nodes) != 3 || len(status.Groups) != 4 {
		t.Errorf("status --json: %v\n%s", err, r.stdout)
	}
	soon(t, []string{"group 1: leader n"}, "status", "--all", "--data", data)
	soon(t, []string{"3 of 3 nodes are up", "n3  leads group"}, "status", "--data", data)
	interruptAfter(t, "every second until Ctrl-C", 2, 0, "status", "--watch", "--data", data)

	// If group 0 loses its leader just then, nobody knows at first; the next start counts the groups.
	if r := call(t, "group", "add", "--data", data); !strings.Contains(r.stdout, "group 4 is added") && !strings.Contains(r.stderr, "may have been added") {
		t.Errorf("group add: %+v", r)
	}
	want(t, 0, []string{"n1 killed"}, "node", "kill", "n1", "--data", data)
	want(t, 0, []string{"n1 is not running"}, "node", "kill", "n1", "--data", data)
	want(t, exitFailure, []string{"n1 is not running", "node start n1 --data " + data}, "node", "resume", "n1", "--data", data)
	want(t, 0, []string{"n2 paused"}, "node", "pause", "n2", "--data", data)
	want(t, exitFailure, []string{"n2 is paused", "node resume n2"}, "node", "start", "n2", "--data", data)
	want(t, exitFailure, []string{"n2 is paused", "node resume n2"}, "up", "--detach", "--data", data)
	want(t, 0, []string{"n2 resumed"}, "node", "resume", "n2", "--data", data)
	want(t, 0, []string{"n1 is ready"}, "node", "start", "n1", "--data", data)
	want(t, exitFailure, []string{"n9", "n1, n2, n3"}, "node", "kill", "n9", "--data", data)

	want(t, 0, []string{"stopped 3 nodes"}, "down", "--data", data)
	wantAll(t, data, localcluster.Dead)
	want(t, 0, []string{"no cluster is running"}, "down", "--data", data)
	want(t, 0, []string{"n1\nn2\nn3\n"}, "__complete", "node", "start", "--data", data, "")

	// One of three cannot serve: node start says so instead of waiting.
	want(t, 0, []string{"n1 started (pid", "1 of 3 nodes running, 2 needed"}, "node", "start", "n1", "--data", data)
	cluster.Eventually(t, "n1 to know that it is alone", func() error {
		if r := call(t, "status", "--data", data); r.code != exitFailure || !strings.Contains(r.stderr, "keys are unavailable") {
			return fmt.Errorf("%+v", r)
		}
		return nil
	})

	// Started again it resumes the data, and takes no other shape.
	want(t, exitFailure, []string{"3 nodes", "--data"}, "up", "--detach", "--data", data, "--nodes=5")
	want(t, exitFailure, []string{"--groups", "--data"}, "up", "--detach", "--data", data, "--groups=5")
	want(t, exitFailure, []string{"--redis-port", "--data"}, "up", "--detach", "--data", data, "--redis-port=7")
	want(t, 0, []string{"Cluster ready: 3 nodes, 4 groups"}, "up", "--detach", "--data", data)
	if got := read(t, nodesOf(t, data)[2].HTTP, "a"); got != "1" {
		t.Errorf("a is %q after a restart; first start: %s", got, nodesAt.stdout)
	}
}

// interrupter ends a command that has said a text so many times.
type interrupter struct {
	strings.Builder
	text  string
	times int
	end   func()
}

func (i *interrupter) Write(p []byte) (int, error) {
	i.Builder.Write(p)
	if strings.Count(i.String(), i.text) >= i.times {
		i.end()
	}
	return len(p), nil
}

// interruptAfter wants a command to say a text so many times, interrupts it, and wants its exit code.
func interruptAfter(t *testing.T, text string, times, code int, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	stdout, stderr := &interrupter{text: text, times: times, end: cancel}, new(strings.Builder)
	if got := run(ctx, args, stdout, stderr); got != code || !errors.Is(ctx.Err(), context.Canceled) {
		t.Errorf("raftkv %s: exit code %d after\n%s%s", strings.Join(args, " "), got, stdout, stderr)
	}
}

// A new cluster cannot begin on a full disk, and an older one serves only reads.
func TestUpSaysThatTheDiskIsFull(t *testing.T) {
	data, ports := newFolder(t, 1)
	up := append([]string{"up", "--detach", "--data", data}, ports...)
	want(t, exitFailure, []string{"n1 did not start", "the disk is nearly full"}, append(up, "--min-free=999999gb")...)
	wantAll(t, data, localcluster.Dead)

	data, ports = newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	want(t, 0, nil, "down", "--data", data)
	want(t, 0, nil, "up", "--detach", "--data", data, "--min-free=999999gb")
	want(t, exitFailure, []string{"disk is nearly full"}, "set", "a", "1", "--data", data)
	want(t, 0, nil, "down", "--data", data)
}

// Whoever interrupts `up --detach` is told that nothing runs, and so are scripts.
func TestInterruptedUpFails(t *testing.T) {
	data, ports := newFolder(t, 1)
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	var said strings.Builder
	code := run(ctx, append([]string{"up", "--detach", "--data", data}, ports...), &said, &said)
	if code != exitFailure || !strings.Contains(said.String(), "interrupted before the cluster was ready") {
		t.Errorf("exit code %d; it says %s", code, &said)
	}
	wantAll(t, data, localcluster.Dead)
}

// Whoever stops the cluster of an `up` elsewhere, and starts it again, keeps it, though a browser
// lets the page of that `up` end late.
func TestEndOfUpLeavesWhatOthersHaveStarted(t *testing.T) {
	data, ports := newFolder(t, 1)
	out, in := io.Pipe()
	ended := make(chan int, 1)
	go func() {
		ended <- run(t.Context(), append([]string{"up", "--data", data, "--ui-port=" + itoa(cluster.FreePorts(t, 1))}, ports...), in, in)
		in.Close()
	}()
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		if _, page, is := strings.Cut(lines.Text(), "Web UI:  http://"); is {
			browser, err := net.Dial("tcp", page) // which asks for nothing yet
			if err != nil {
				t.Fatal(err)
			}
			defer browser.Close()
			break
		}
	}
	go io.Copy(io.Discard, out)
	want(t, 0, []string{"stopped 1 node"}, "down", "--data", data)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if said, err := exec.Command(self, "up", "--detach", "--data", data).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	if code := <-ended; code != 0 {
		t.Errorf("the first one ends with %d", code)
	}
	wantAll(t, data, localcluster.Running)
}

func put(t *testing.T, addr, key, value string) {
	t.Helper()
	if status, said := request(t, http.MethodPut, addr, key, value); status/100 != 2 {
		t.Fatalf("PUT %s: %d %s", key, status, said)
	}
}

func read(t *testing.T, addr, key string) string {
	t.Helper()
	_, said := request(t, http.MethodGet, addr, key, "")
	return said
}

// request asks a node until it knows the answer: on a busy machine groups lose their leaders.
func request(t *testing.T, method, addr, key, body string) (status int, said string) {
	t.Helper()
	cluster.Eventually(t, method+" "+key, func() error {
		r, err := http.NewRequest(method, "http://"+addr+"/v1/kv/"+key, strings.NewReader(body))
		if err != nil {
			return err
		}
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		b, err := io.ReadAll(response.Body)
		if status, said = response.StatusCode, string(b); err == nil && status >= http.StatusInternalServerError {
			err = errors.New(said)
		}
		return err
	})
	return status, said
}

func TestUpWithPortsInUseStartsNothing(t *testing.T) {
	data, ports := newFolder(t, 3)
	var first int
	fmt.Sscanf(ports[2], "--http-port=%d", &first)
	l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", first+1))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	want(t, exitFailure, []string{fmt.Sprint("uses port ", first+1), "nothing was started", "--ports auto", "--http-port"}, append([]string{"up", "--detach", "--data", data}, ports...)...)
	wantAll(t, data, localcluster.Dead)
	if _, err := os.Stat(filepath.Join(data, "n1")); err == nil {
		t.Error("n1 was started")
	}
}

func TestUpKeepsSettingsAndShowsWhyANodeDoesNotStart(t *testing.T) {
	data, ports := newFolder(t, 1)
	up := func(code int, says string, flags ...string) {
		t.Helper()
		want(t, code, []string{says}, append([]string{"up", "--detach", "--data", data}, flags...)...)
	}
	up(0, "Cluster ready: 1 node", append(ports, "--log-store=boltdb")...)
	want(t, 0, nil, "down", "--data", data)
	up(0, "Cluster ready: 1 node", "--max-memory=1gb") // the log store is as before
	up(0, "take effect when the nodes restart", "--max-memory=2gb")
	const fixed = "(currently boltdb): omit --log-store"
	up(exitFailure, fixed, "--log-store=wal")
	want(t, 0, nil, "down", "--data", data)
	up(exitFailure, fixed, "--log-store=wal")
	up(0, "Cluster ready: 1 node") // that is not remembered
	want(t, 0, nil, "down", "--data", data)
	if err := openData(t, data).AddFlags([]string{"--log-store=wal"}); err != nil {
		t.Fatal(err)
	}
	up(exitFailure, "was made with --log-store=boltdb")
	wantAll(t, data, localcluster.Dead)
	up(0, "Cluster ready: 1 node", "--log-store=boltdb")
}

func TestPasswordIsNotForgotten(t *testing.T) {
	data, ports := newFolder(t, 1)
	t.Setenv(passwordVariable, "secret")
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	want(t, 0, nil, "node", "kill", "n1", "--data", data)
	os.Unsetenv(passwordVariable)
	want(t, exitFailure, []string{passwordVariable}, "node", "start", "n1", "--data", data)
	want(t, exitFailure, []string{passwordVariable}, "up", "--detach", "--data", data)
	t.Setenv(passwordVariable, "secret")
	want(t, 0, nil, "node", "start", "n1", "--data", data)
	if got := read(t, nodesOf(t, data)[0].HTTP, "a"); !strings.Contains(got, "NOAUTH") {
		t.Errorf("without the password: %s", got)
	}
}

// A password of this start replaces an earlier start's file, but only when that is asked for:
// whoever keeps the variable for other commands keeps the file's, too.
func TestNewPasswordReplacesAPasswordFile(t *testing.T) {
	data, ports := newFolder(t, 1)
	path := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(path, []byte("old\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	os.Unsetenv(passwordVariable)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data, "--password-file", path}, ports...)...)
	t.Setenv(passwordVariable, "")
	want(t, exitMisuse, []string{"RAFTKV_PASSWORD is empty"}, "up", "--detach", "--data", data)
	for _, start := range []struct {
		given          string // RAFTKV_PASSWORD; empty: it is not set
		flag           string
		valid, refused string
		says           string
	}{
		{"new", "--detach", "old", "new", "the given password is not used: the nodes still read theirs from " + path},
		{"", "--detach", "old", "new", ""},
		{"new", "--new-protection", "new", "old", ""},
		{"new", "--password=", "", "new", ""},
	} {
		want(t, 0, nil, "down", "--data", data)
		if t.Setenv(passwordVariable, start.given); start.given == "" {
			os.Unsetenv(passwordVariable)
		}
		want(t, 0, []string{start.says}, "up", "--detach", "--data", data, start.flag)
		t.Setenv(passwordVariable, start.refused)
		want(t, exitFailure, nil, "set", "a", "1", "--data", data)
		t.Setenv(passwordVariable, start.valid)
		want(t, 0, nil, "set", "a", "1", "--data", data)
	}
}
