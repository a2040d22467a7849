package raftlog

import (
	"errors"
	"io/fs"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
)

// Another program can take the last byte after an entry was admitted. A running log then waits for space, because a failure would
// stop the node.
//
// Invariant: only a failed write call is repeated, never a failed flush: after that the kernel may have dropped the data.

// retryAfter is the pause between two attempts.
const retryAfter = 100 * time.Millisecond

// retrier repeats a log's operations between begin and stop. It is safe for concurrent use, and nil repeats nothing.
type retrier struct {
	logger   hclog.Logger
	running  atomic.Bool
	noSpace  atomic.Int32 // how many operations wait for space
	stopped  chan struct{}
	stopOnce sync.Once
}

func newRetrier(logger hclog.Logger) *retrier {
	return &retrier{logger: logger, stopped: make(chan struct{})}
}

func (r *retrier) begin() { r.running.Store(true) }

func (r *retrier) stop() {
	if r != nil {
		r.stopOnce.Do(func() { close(r.stopped) })
	}
}

func (r *retrier) awaitsSpace() bool { return r != nil && r.noSpace.Load() > 0 }

// write calls fn until it is no longer refused for lack of space.
func (r *retrier) write(fn func() error) error {
	return r.do("the disk is full, and the log waits for space", fn, func(err error) bool {
		failed, ok := errors.AsType[*fs.PathError](err)
		return ok && failed.Op == "write" && errors.Is(failed.Err, syscall.ENOSPC)
	})
}

// do calls fn for as long as it fails with a retryable error, and logs the message once.
func (r *retrier) do(message string, fn func() error, retryable func(error) bool) error {
	err := fn()
	if err == nil || r == nil || !r.running.Load() || !retryable(err) {
		return err
	}
	r.logger.Error(message, "error", err)
	if errors.Is(err, syscall.ENOSPC) {
		r.noSpace.Add(1)
		defer r.noSpace.Add(-1)
	}
	for ; err != nil && retryable(err); err = fn() {
		select {
		case <-r.stopped:
			return err
		case <-time.After(retryAfter):
		}
	}
	return err
}

// StopWaiting makes writes fail that wait for disk space. Raft cannot shut down before they end.
func (l *Log) StopWaiting() { l.retrier.stop() }

// retryingStable is a StableStore whose writes wait for space.
type retryingStable struct {
	StableStore
	retrier *retrier
}

func (s retryingStable) Set(key, value []byte) error {
	return s.retrier.write(func() error { return s.StableStore.Set(key, value) })
}

func (s retryingStable) SetUint64(key []byte, n uint64) error {
	return s.retrier.write(func() error { return s.StableStore.SetUint64(key, n) })
}
