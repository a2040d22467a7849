package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/logline"
	"raftkv/tests/cluster"
)

// serveArgs is the command line of a node whose ports are base and the two after it.
func serveArgs(base int, flags ...string) []string {
	args := append([]string{"serve", "--min-free=1mb"}, flags...)
	for i, flag := range []string{"--redis", "--http", "--peer"} {
		args = append(args, fmt.Sprintf("%s=127.0.0.1:%d", flag, base+i))
	}
	return args
}

func TestServe(t *testing.T) {
	data := t.TempDir()
	want(t, exitFailure, []string{"--bootstrap", "--join"}, "serve", "--id=n1", "--data", data)
	args := serveArgs(cluster.FreePorts(t, 3), "--id=n1", "--data", data, "--bootstrap")
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	said, stdout := io.Pipe()
	var stderr bytes.Buffer
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, args, stdout, &stderr)
		stdout.Close()
	}()
	for lines, want := bufio.NewReader(said), []string{"node n1 runs; log: ", "node n1 serves\n"}; len(want) > 0; want = want[1:] {
		line, err := lines.ReadString('\n')
		if err != nil || !strings.HasPrefix(line, want[0]) {
			t.Fatalf("%q, %v; exit code %d\n%s", line, err, <-ended, &stderr)
		}
	}
	want(t, exitFailure, []string{"in use by another raftkv process"}, "serve", "--data", data)
	stop() // as SIGTERM does
	if code := <-ended; code != 0 {
		t.Errorf("exit code %d\n%s", code, &stderr)
	}
}

// A node that finds no cluster says so, and does not claim to serve.
func TestServeWithoutAPlace(t *testing.T) {
	base := cluster.FreePorts(t, 4)
	args := serveArgs(base, "--id=n2", "--data", t.TempDir(), fmt.Sprint("--join=127.0.0.1:", base+3))
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	said, stderr := io.Pipe()
	var stdout bytes.Buffer
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, args, &stdout, stderr)
		stderr.Close()
	}()
	lines := bufio.NewReader(said)
	line, err := lines.ReadString('\n')
	for err == nil && (strings.Contains(line, `"msg":"starting"`) || strings.Contains(line, logline.Stalled)) {
		line, err = lines.ReadString('\n')
	}
	said.Close() // nobody reads the line of the stop
	if err != nil || !strings.Contains(line, "node n2 does not serve yet") || !strings.Contains(line, fmt.Sprint("127.0.0.1:", base+3)) {
		t.Errorf("%q, %v", line, err)
	}
	stop()
	if code := <-ended; code != 0 || strings.Contains(stdout.String(), "serves") {
		t.Errorf("exit code %d\n%s", code, &stdout)
	}
}

// The node holds the write for a while. Its refusal must still come before the client gives up the attempt.
func TestWriteBeforeAClusterBeginsIsDefinitelyRefused(t *testing.T) {
	t.Parallel()
	base := cluster.FreePorts(t, 3)
	node := asProcess(t, serveArgs(base, "--id=n1", "--data", t.TempDir(), "--bootstrap", "--initial-nodes=2")...)
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Wait() }) // the end of the test kills it
	addr := fmt.Sprint("--addr=127.0.0.1:", base+1)
	soon(t, []string{"active"}, "node", "list", addr)
	set := asProcess(t, "set", "a", "1", addr) // in this process it would wait for the deadline of the test
	if out, err := set.CombinedOutput(); set.ProcessState.ExitCode() != exitFailure || !bytes.Contains(out, []byte("had no effect")) {
		t.Errorf("%v: %s", err, out)
	}
}

// As long as a node opens its data, the service manager is asked not to end it.
func TestAskForTime(t *testing.T) {
	socket := filepath.Join(os.TempDir(), "raftkv-manager-"+itoa(os.Getpid())) // t.TempDir is too long for a socket's path
	defer os.Remove(socket)
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", manager.LocalAddr().String())
	opened := askForTime()
	defer opened()
	state := make([]byte, 1000)
	if err := manager.SetReadDeadline(time.Now().Add(cluster.Patience)); err != nil {
		t.Fatal(err)
	}
	if n, err := manager.Read(state); err != nil || !strings.HasPrefix(string(state[:n]), "EXTEND_TIMEOUT_USEC=60000000\n") {
		t.Errorf("it is told %q, %v", state[:n], err)
	}
}
