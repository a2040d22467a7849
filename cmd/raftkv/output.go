package main

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"syscall"
)

// checkedWriter remembers the first failed write, so that commands need not check each print. A broken pipe is no failure:
// its reader wants no more. Callers of rawWriter bypass it, and check their own writes.
type checkedWriter struct {
	to    io.Writer
	first atomic.Pointer[error]
}

func (w *checkedWriter) Write(p []byte) (int, error) {
	n, err := w.to.Write(p)
	if err != nil && !errors.Is(err, syscall.EPIPE) {
		lost := fmt.Errorf("the command ran, but its output is incomplete because a write failed: %w", err)
		w.first.CompareAndSwap(nil, &lost)
	}
	return n, err
}

func (w *checkedWriter) failure() error {
	if err := w.first.Load(); err != nil {
		return *err
	}
	return nil
}
