package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestInterrupted: after Ctrl-C nobody may take a part of the logs for all of them.
func TestInterrupted(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "n1.log")
	if err := os.WriteFile(path, []byte("2024-05-06T12:00:01Z [INFO] a\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	for _, view := range []string{"--count", "--stats", "--timeline", "--why", "--trace=a", "--diagram=" + filepath.Join(dir, "a.svg")} {
		var said strings.Builder
		if code := run(ctx, []string{view, path}, streams{strings.NewReader(""), &said, &said}); code != exitTrouble || !strings.Contains(said.String(), "interrupted") {
			t.Errorf("%s: exit code %d, %s", view, code, &said)
		}
		if (view == "--timeline" || view == "--why") && strings.Count(said.String(), "\n") > 1 {
			t.Errorf("%s analyses a part of the logs: %s", view, &said)
		}
	}
}

// TestInterruptedDecoding: raft logs and snapshots may be large, too.
func TestInterruptedDecoding(t *testing.T) {
	t.Chdir(t.TempDir())
	makeRaftLogs(t)
	makeSnapshots(t)
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	for _, command := range []string{"raft data", "raft --diff data", "snapshot state.snap"} {
		var said strings.Builder
		if code := run(ctx, words(command), streams{nil, &said, &said}); code != exitTrouble || !strings.Contains(said.String(), "interrupted") {
			t.Errorf("%s: exit code %d, %s", command, code, &said)
		}
	}
}

// TestInterruptedPipe: a pipe that goes on for ever ends with Ctrl-C, and --trace shows what came.
func TestInterruptedPipe(t *testing.T) {
	text, err := os.ReadFile("testdata/piped.txt")
	if err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	in, write := io.Pipe()
	defer write.Close()
	var said strings.Builder
	ended := make(chan int, 1)
	go func() { ended <- run(ctx, []string{"--trace=user:7", "-"}, streams{in, &said, &said}) }()
	_, logs, _ := strings.Cut(string(text), " --\n")
	logs, _, _ = strings.Cut(logs, "\n\n")
	for _, part := range []string{logs, "\n"} { // the first has arrived when the second is taken
		if _, err := io.WriteString(write, part); err != nil {
			t.Fatal(err)
		}
	}
	interrupt()
	if code := <-ended; code != exitFound || !strings.Contains(said.String(), "n2     writes it to its disk") {
		t.Errorf("exit code %d, %s", code, &said)
	}
}

// The analysis cannot end by itself here, because its output is larger than the pipe's buffer.
func TestInterruptedAnalysis(t *testing.T) {
	var log strings.Builder
	for term := 1; term <= 3000; term++ {
		fmt.Fprintf(&log, "%06d LEAD S%d became leader in term %d\n", term*100, term%3, term)
	}
	path := filepath.Join(t.TempDir(), "lab.log")
	if err := os.WriteFile(path, []byte(log.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, os.Args[0], "--timeline", path)
	cmd.Env, cmd.Stderr = append(os.Environ(), runMainVariable+"=1"), &stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	_, err = out.Read(make([]byte, 1))
	err = errors.Join(err, cmd.Process.Signal(os.Interrupt), cmd.Wait())
	if cmd.ProcessState.ExitCode() != exitTrouble || !strings.Contains(stderr.String(), "interrupted") {
		t.Errorf("%v: %s", err, &stderr)
	}
}
