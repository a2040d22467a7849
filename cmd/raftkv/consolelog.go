package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"raftkv/kv/platform/diskfile"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/timing"
)

// consoleCheckInterval is how often a node checks that its output still goes to console.log. It cannot check before each write,
// because Go's runtime writes the report of a crash.
const consoleCheckInterval = time.Second

// consoleLog is the file beside a node's log to which `raftkv up` connects the node's standard output and standard error.
type consoleLog struct {
	path   string
	folder fs.FileInfo
	file   fs.FileInfo // as of the last check
}

// findConsoleLog returns nil unless standard error is the console.log of a data folder.
func findConsoleLog(dir string) *consoleLog {
	path := filepath.Join(dir, "console.log")
	stderr, errStderr := os.Stderr.Stat()
	file, errFile := os.Stat(path)
	folder, errFolder := os.Stat(dir)
	if errors.Join(errStderr, errFile, errFolder) != nil || !os.SameFile(stderr, file) {
		return nil
	}
	return &consoleLog{path, folder, file}
}

// follow keeps the output at the console's path until ctx ends. A file that was moved, deleted or truncated begins again with
// greeting, from which its readers know that the process had started.
func (c *consoleLog) follow(ctx context.Context, greeting string) {
	timing.Every(ctx, consoleCheckInterval, func(context.Context) {
		if now, err := os.Stat(c.path); err == nil && os.SameFile(now, c.file) && now.Size() >= c.file.Size() {
			c.file = now
			return
		}
		// A folder that has replaced the node's own may belong to another process.
		if !diskfile.Displaced(filepath.Dir(c.path), c.folder) {
			_ = c.reopen(greeting) // the next check tries again
		}
	})
}

func (c *consoleLog) reopen(greeting string) error {
	f, err := os.OpenFile(c.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	_, _ = fmt.Fprintf(f, logline.ConsoleContinues+"%s", os.Getpid(), greeting) // a full disk must not keep the old file open
	file, err := f.Stat()
	if err == nil {
		err = errors.Join(unix.Dup2(int(f.Fd()), unix.Stdout), unix.Dup2(int(f.Fd()), unix.Stderr))
	}
	if err == nil {
		c.file = file
	}
	return err
}
