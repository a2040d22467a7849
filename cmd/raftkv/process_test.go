package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftkv/tests/cluster"
)

// asProcess returns a command that runs raftkv as a process of its own.
func asProcess(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	t.Cleanup(cancel)
	return exec.CommandContext(ctx, self, args...)
}

func newPipe(t *testing.T) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close(); w.Close() })
	return r, w
}

// diesBy sends a signal to a running command, waits for its end, and reports whether the signal has killed it.
func diesBy(t *testing.T, c *exec.Cmd, s syscall.Signal) bool {
	t.Helper()
	if err := c.Process.Signal(s); err != nil {
		t.Fatal(err)
	}
	exit, ok := errors.AsType[*exec.ExitError](c.Wait())
	return ok && exit.Sys().(syscall.WaitStatus).Signal() == s
}

func TestOnlyAttachedProcessesInheritDescriptors(t *testing.T) {
	data, ports := newFolder(t, 1)
	r, w := newPipe(t)
	for _, args := range [][]string{
		append([]string{"up", "--detach", "--data", data}, ports...),
		{"lock", "--data", data, "job", "--", "sh", "-c", "printf inherited >&3"},
	} {
		c := asProcess(t, args...)
		c.ExtraFiles = make([]*os.File, 300)
		c.ExtraFiles[0], c.ExtraFiles[299] = w, w
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	w.Close()
	if err := r.SetReadDeadline(time.Now().Add(cluster.Patience)); err != nil {
		t.Fatal(err)
	}
	if text, err := io.ReadAll(r); err != nil || string(text) != "inherited" {
		t.Errorf("the pipe gives %q, and then %v", text, err)
	}
}

func TestSignalsEndCommandsThatReadInput(t *testing.T) {
	// In a background job SIGINT is ignored, and children inherit that unless this process handles it.
	_, stop := signal.NotifyContext(t.Context(), os.Interrupt)
	t.Cleanup(stop)
	for line, s := range map[string]syscall.Signal{
		"set k": syscall.SIGINT, "run -": syscall.SIGTERM, "run FIFO": syscall.SIGINT,
		"check --history FIFO": syscall.SIGTERM, "serve --config FIFO": syscall.SIGTERM, "up --password-file FIFO": syscall.SIGINT,
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			fifo := filepath.Join(dir, "FIFO")
			if err := syscall.Mkfifo(fifo, 0o600); err != nil {
				t.Fatal(err)
			}
			c := asProcess(t, strings.Fields(line)...)
			in, input := newPipe(t)
			c.Dir, c.Stdin = dir, in
			if err := c.Start(); err != nil {
				t.Fatal(err)
			}
			var err error
			if strings.Contains(line, "FIFO") {
				cluster.Eventually(t, "the command to open its file", func() error {
					input, err = os.OpenFile(fifo, os.O_WRONLY|syscall.O_NONBLOCK, 0)
					return err
				})
				defer input.Close()
			} else if _, err := input.WriteString(strings.Repeat("\n", 128<<10)); err != nil { // more than a pipe holds
				t.Fatal(err)
			}
			if !diesBy(t, c, s) {
				t.Errorf("after the signal %q, it ends with: %v", s, c.ProcessState)
			}
		})
	}
}

func TestLargeValues(t *testing.T) {
	data, ports := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	want(t, exitFailure, []string{"has 41943040 bytes, the limit is 8388608 (flag --max-value)"},
		"set", "--data", data, "k", strings.Repeat("v", 40<<20))

	// SIGTERM ends a command that is blocked on its output.
	value := make([]byte, 512<<10)
	rand.Read(value) // a backup is compressed
	want(t, 0, nil, "set", "--data", data, "k", hex.EncodeToString(value))
	for _, line := range []string{"get k", "backup -", "history k --json"} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			c := asProcess(t, append(strings.Fields(line), "--data", data)...)
			r, w := newPipe(t)
			var stderr strings.Builder
			c.Stdout, c.Stderr = w, &stderr
			if err := c.Start(); err != nil {
				t.Fatal(err)
			}
			w.Close()
			if _, err := io.ReadFull(r, make([]byte, 4096)); err != nil { // a part of the value
				t.Fatal(err)
			}
			// A backup writes the value in the pieces in which it arrives. Between two of them it is not blocked, and ends by itself.
			const interrupted = "raftkv: no backup was made: the command was interrupted\n"
			if !diesBy(t, c, syscall.SIGTERM) && (c.ProcessState.ExitCode() != exitFailure || stderr.String() != interrupted) {
				t.Errorf("after SIGTERM, it ends with %v: %s", c.ProcessState, &stderr)
			}
		})
	}
}
