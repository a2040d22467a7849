package main

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"time"
)

// consoleTimeout is how long a node waits for the reader of its output before it drops lines.
const consoleTimeout = time.Second

var errConsoleBlocked = errors.New("console output is blocked because nothing is reading it")

// droppingWriter keeps a blocked pipe from stopping a node. Writes are synchronous, so that the last line before a crash
// is not lost. After a timeout they fail at once, until the blocked write has returned.
type droppingWriter struct {
	to      io.Writer
	mu      sync.Mutex
	blocked chan error // gets the result of the write that timed out; nil if none has
}

// Write passes p on, or drops it.
func (w *droppingWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.blocked != nil && len(w.blocked) == 0 {
		return 0, errConsoleBlocked
	}
	w.blocked = nil
	done, text := make(chan error, 1), bytes.Clone(p)
	go func() { // a blocked write cannot be interrupted, so one such goroutine may last until the process exits
		_, err := w.to.Write(text)
		done <- err
	}()
	select {
	case err := <-done:
		if err != nil {
			return 0, err
		}
	case <-time.After(consoleTimeout):
		w.blocked = done
	}
	return len(p), nil
}
