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

	"github.com/creack/pty"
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

// longTimeline returns a command whose output is larger than a pipe's buffer, so that it cannot end without a reader.
func longTimeline(t *testing.T, piped bool) *exec.Cmd {
	var log strings.Builder
	for term := 1; term <= 3000; term++ {
		fmt.Fprintf(&log, "%06d LEAD S%d became leader in term %d\n", term*100, term%3, term)
	}
	path := "-"
	if !piped {
		path = filepath.Join(t.TempDir(), "lab.log")
		if err := os.WriteFile(path, []byte(log.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute) // only ends a hang
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, os.Args[0], "--timeline", path)
	cmd.Env, cmd.Stdin = append(os.Environ(), runMainVariable+"=1"), strings.NewReader(log.String())
	return cmd
}

func TestInterruptedAnalysis(t *testing.T) {
	for name, piped := range map[string]bool{"of a file": false, "of a pipe that has ended": true} {
		t.Run(name, func(t *testing.T) {
			var stderr strings.Builder
			cmd := longTimeline(t, piped)
			cmd.Stderr = &stderr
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
		})
	}
}

// In less, Ctrl-C cancels a search.
func TestInterruptInThePagerKeepsTheResult(t *testing.T) {
	master, terminal, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer master.Close()
	defer terminal.Close()
	var shown strings.Builder
	cmd := longTimeline(t, false)
	cmd.Env = append(cmd.Env, `PAGER=sh -c 'read -r line; kill -INT $PPID; while read -r line; do echo "$line"; done >&2'`)
	cmd.Stdout, cmd.Stderr = terminal, &shown
	if err := cmd.Run(); err != nil || !strings.Contains(shown.String(), "3000") {
		t.Errorf("%v: the output ends with %q", err, shown.String()[max(0, shown.Len()-200):])
	}
}
