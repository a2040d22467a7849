package localcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
)

// ensureNode starts one node and keeps it running until all nodes are ready. A node that received a stop signal just
// before its probe may be the one that the others need for a quorum.
func (b *startup) ensureNode(ctx context.Context, id string) error {
	var own *Process
	var missing error    // to be as far as it should, when last seen
	var lastReason error // of the last probe that did not time out
	ready := false
	for attempt := 0; ; {
		if b.allReady(id, ready) {
			return nil
		}
		f, err := b.cluster.read()
		if err != nil {
			return err
		}
		if f.Down {
			return ErrDown
		}
		n, err := f.node(id)
		if err != nil {
			return err
		}
		switch {
		case b.unlessHeld && n.Held():
			return fmt.Errorf("cannot start %s: %w", id, ErrHeld)
		case n.State() == Dead:
			ready = false
			if own != nil {
				if err := own.await(ctx); err != nil {
					return err
				}
				if attempt++; attempt == maxStartAttempts || !own.retryable() {
					return fmt.Errorf("%s did not start (%s):\n%s", id, own.reason(), own.Node.Complaint())
				}
				b.waits.set(id, fmt.Sprintf("%s to start, which has ended (%s)", id, own.reason()), exitNoticeDelay)
				if err := sleep(ctx, heldRetryDelay); err != nil {
					return err
				}
			}
			if own, err = b.start(id); err != nil {
				return err
			}
			continue
		case n.Exiting():
			ready = false
			missing = fmt.Errorf("the node's process %d was killed but has not exited", n.PID)
			b.waits.set(id, fmt.Sprintf("%s to end (pid %d)", id, n.PID), exitNoticeDelay)
		case n.State() == Paused:
			return PausedError{id}
		case ready:
		default:
			err := b.probe(n, ctx)
			if err == nil {
				ready = true
				b.waits.clear(id)
				continue
			}
			if !errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
				lastReason = err
			} else if lastReason != nil { // a busy node answers only some probes in time
				err = fmt.Errorf("%w; before that: %w", err, lastReason)
			}
			if ctx.Err() == nil || missing == nil { // not just cut short
				missing = err
			}
			b.waits.set(id, fmt.Sprintf("%s: %v", id, missing), readyNoticeDelay)
		}
		if err := sleep(ctx, poll); err != nil && ready {
			return nil // the other nodes report their own errors
		} else if errors.Is(err, context.DeadlineExceeded) && missing != nil {
			return fmt.Errorf("%s is not ready: %w; see %s", id, missing, n.logPath())
		} else if err != nil {
			return err
		}
	}
}

// allReady records whether a node is ready, and reports whether all nodes have been ready at the same time.
func (b *startup) allReady(id string, ready bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ready[id] = ready
	b.together = b.together || !slices.ContainsFunc(b.ids, func(id string) bool { return !b.ready[id] })
	return b.together
}

// start starts a node. It returns nil if another process has already started it.
func (b *startup) start(id string) (*Process, error) {
	p, err := b.cluster.start(id, true)
	if errors.Is(err, errAlready) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if p.Node.Standalone != p.formerStandalone {
		b.waits.report(fmt.Sprintf("%s is in use, so the standalone port of %s has moved to %s; --standalone-port sets a fixed one",
			p.formerStandalone, id, p.Node.Standalone))
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.started = append(b.started, p)
	return p, nil
}

// retryable reports whether restarting an exited process may help: it was killed from outside, or an exiting process
// still held its port or folder.
func (p *Process) retryable() bool {
	if p.Err() == nil || p.how.Signaled() && (p.how.Signal() == syscall.SIGKILL || p.how.Signal() == syscall.SIGTERM) {
		return true
	}
	return heldByAnother(p.Node.Complaint())
}

// heldByAnother reports whether a process has said that it cannot start because its port or folder is in use.
func heldByAnother(said string) bool {
	return strings.Contains(said, syscall.EADDRINUSE.Error()) || strings.Contains(said, folderLockedMessage)
}

// folderLockedMessage is what `raftkv serve` says if another process uses its folder.
const folderLockedMessage = "in use by another raftkv process"
