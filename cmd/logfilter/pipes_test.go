//go:build unix

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// pipe makes a pipe with a path, as bash does of <(command), through which a text comes.
func pipe(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	go func() {
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			t.Error(err)
			return
		}
		if _, err = io.WriteString(f, text); err == nil {
			err = f.Close()
		}
		if err != nil {
			t.Error(err)
		}
	}()
	return path
}

// TestPipes: of a pipe with a path each line is read, once.
func TestPipes(t *testing.T) {
	var text strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&text, "2024-05-06T12:00:01Z [INFO] line %d\n", i)
	}
	for _, args := range [][]string{{"--count"}, {"--count", "--since", "2024-05-06"}, {"-f"}} {
		var out strings.Builder
		code := run(context.Background(), append(args, pipe(t, "n1", text.String()), pipe(t, "n2", text.String())), streams{nil, &out, io.Discard})
		got := strings.TrimSpace(out.String())
		if args[0] == "-f" {
			got = fmt.Sprint(strings.Count(out.String(), "\n"))
		}
		if got != "10000" || code != exitFound {
			t.Errorf("%v: it finds %.100s of 10000 lines, exit code %d", args, got, code)
		}
	}
}

// TestSilentPipe: Ctrl-C ends the wait for a pipe into which nobody writes.
func TestSilentPipe(t *testing.T) {
	path := filepath.Join(t.TempDir(), "n1")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, view := range []string{"--count", "--why", "--trace=a", "-f"} {
		ctx, interrupt := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			run(ctx, []string{view, path}, streams{nil, io.Discard, io.Discard})
		}()
		interrupt()
		<-ended
	}
}

func TestInterruptEndsReadingPatterns(t *testing.T) {
	path := filepath.Join(t.TempDir(), "patterns")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var said strings.Builder
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, []string{"--pattern=@" + path, "-"}, streams{strings.NewReader(""), &said, &said})
	}()
	f, err := os.OpenFile(path, os.O_WRONLY, 0) // returns when the command has opened it
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	interrupt()
	if code := <-ended; code != exitTrouble || !strings.Contains(said.String(), "interrupted") {
		t.Errorf("exit code %d, %s", code, &said)
	}
}

// The program runs in this process, so the open file is one of its own.
func TestADescriptorThatWasNotPassed(t *testing.T) {
	log := filepath.Join(t.TempDir(), "n1.log")
	if err := os.WriteFile(log, []byte("2024-05-06T12:00:01Z [INFO] private\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	own, err := os.Open(log)
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	name := fmt.Sprint("/dev/fd/", own.Fd())
	for _, args := range [][]string{{name}, {"-f", name}, {"--pattern", "@" + name, log}} {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second) // ends -f if it is not refused
		var out strings.Builder
		if code := run(ctx, args, streams{nil, &out, &out}); code != exitTrouble || !strings.Contains(out.String(), "was not passed") {
			t.Errorf("%v: exit code %d: %s", args, code, &out)
		}
		cancel()
	}
}
