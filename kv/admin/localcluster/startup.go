package localcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

const (
	// maxStartAttempts bounds the starts of a node that keeps exiting before it is ready.
	maxStartAttempts = 6
	// heldRetryDelay is the time that the holder of a port or folder gets to release it.
	heldRetryDelay = 500 * time.Millisecond
	// stopNotice is how long a process may take to record a stop request for the cluster; settling is the usual delay.
	stopNotice = time.Second
	settling   = 300 * time.Millisecond
	// stopTimeout bounds the wait for nodes that another process is stopping.
	stopTimeout = 15 * time.Second
)

// Probe returns nil once a node has reached the awaited state: (*Node).Ready or (*Node).Healthy.
type Probe func(*Node, context.Context) error

// startup is the state of one call of BringUp or BringBack.
type startup struct {
	cluster    *Cluster
	ids        []string
	probe      Probe
	waits      waitTracker
	unlessHeld bool // see BringBack

	// begun is the time of this call, or the time at which an earlier stop request completed. The process that
	// requested the stop checks once more that all nodes are down.
	begun   time.Time
	stopped bool // this call has waited for an earlier stop request

	mu       sync.Mutex
	started  []*Process
	ready    map[string]bool // nodes, in this round
	together bool            // all were ready at one time in it
}

// BringUp starts the named nodes, or all if none is named, from any state, and returns when probe succeeds on each. It
// waits for exiting processes and starts dead ones. It starts a node again if the node is killed meanwhile or if its
// port or folder was still held. It fails at once with the node's output if a node exits by itself, and with ErrDown if
// the cluster is stopped during the wait.
//
// The started processes are returned even with an error. tell receives progress messages when the wait is long; it may
// be nil, and is never called concurrently.
func (c *Cluster) BringUp(ctx context.Context, ids []string, probe Probe, tell func(string)) ([]*Process, error) {
	return c.runStartup(ids, probe, tell, func(b *startup) error {
		for b.begun = time.Now(); ; {
			err := b.finishStop(ctx)
			if err == nil {
				err = b.startAll(ctx)
			}
			if errors.Is(err, ErrDown) && time.Since(b.begun) < stopNotice {
				continue // the order to stop is older than this one, and came late
			}
			return err
		}
	})
}

// BringBack is BringUp for nodes that should run only if the cluster does, for example nodes that the caller has
// stopped briefly. It does not cancel a stop request for the cluster: it then starts nothing and fails with ErrDown.
// Nor does it undo an active fault: it then fails with ErrHeld.
func (c *Cluster) BringBack(ctx context.Context, ids []string, probe Probe, tell func(string)) ([]*Process, error) {
	return c.runStartup(ids, probe, tell, func(b *startup) error {
		b.unlessHeld = true
		return b.startAll(ctx)
	})
}

// runStartup calls do to start nodes, and reports long waits meanwhile.
func (c *Cluster) runStartup(ids []string, probe Probe, tell func(string), do func(*startup) error) ([]*Process, error) {
	b := &startup{cluster: c, probe: probe, waits: waitTracker{tell: tell}}
	stopTelling := b.waits.begin()
	defer stopTelling()
	if err := b.selectNodes(ids); err != nil {
		return nil, err
	}
	err := do(b)
	return b.started, err
}

// selectNodes records which nodes to start.
func (b *startup) selectNodes(ids []string) error {
	nodes, err := b.cluster.Nodes()
	for _, n := range nodes {
		if len(ids) == 0 || slices.Contains(ids, n.ID) {
			b.ids = append(b.ids, n.ID)
		}
	}
	return err
}

// startAll starts the selected nodes, repeatedly if necessary, until all run at the same time.
func (b *startup) startAll(ctx context.Context) error {
	if err := b.preflight(ctx); err != nil {
		return err
	}
	for {
		if err := b.round(ctx); err != nil {
			return err
		}
		if len(b.started) == 0 {
			// Another process may be about to carry out a stop request.
			if err := sleep(ctx, settling); err != nil {
				return err
			}
		}
		if all, err := b.allRun(); all || err != nil {
			return err
		}
	}
}

// PausedError reports that nothing was started because a node is deliberately paused.
type PausedError struct{ Node string }

func (e PausedError) Error() string { return e.Node + " is paused" }

// preflight fails, before anything is started, on obstacles that will not go away by themselves.
func (b *startup) preflight(ctx context.Context) error {
	nodes, err := b.cluster.Nodes()
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if slices.Contains(b.ids, n.ID) && n.State() == Paused && !n.Exiting() {
			return PausedError{n.ID}
		}
	}
	for began := time.Now(); ; {
		last := time.Since(began) > heldRetryDelay // what has them may be ending; on a busy machine one check may take so long
		err := b.cluster.CheckPorts(b.ids...)
		if err == nil || last {
			return err
		}
		if err := sleep(ctx, poll); err != nil {
			return err
		}
	}
}

// finishStop waits for nodes that are being stopped, and then clears the stop request. Any later stop request applies
// to the nodes started here.
func (b *startup) finishStop(ctx context.Context) error {
	f, err := b.cluster.read()
	if err != nil || !f.Down {
		return err
	}
	for _, n := range f.Nodes {
		if n.State() != Dead {
			b.waits.set(n.ID, fmt.Sprintf("%s to end, which was told to stop", n.ID), exitNoticeDelay)
		}
	}
	// The process that began the stop may have died before it signalled all nodes.
	if _, err := stop(ctx, f.Nodes, stopTimeout); ctx.Err() != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	for _, n := range f.Nodes {
		b.waits.clear(n.ID)
	}
	if err := sleep(ctx, b.cluster.unseen()); err != nil {
		return err
	}
	if !b.stopped {
		b.begun, b.stopped = time.Now(), true
	}
	return b.cluster.update(func(f *file) error {
		f.Down = false
		return nil
	})
}

// round brings up all nodes at the same time.
func (b *startup) round(ctx context.Context) error {
	b.ready, b.together = make(map[string]bool), false
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var all sync.WaitGroup
	errs := make([]error, len(b.ids))
	for i, id := range b.ids {
		all.Go(func() {
			if errs[i] = b.ensureNode(ctx, id); errs[i] != nil {
				cancel(errs[i]) // the first one counts
			}
			b.waits.clear(id)
		})
	}
	all.Wait()
	if err := context.Cause(ctx); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return errors.Join(errs...) // all timed out: each error names its own cause
}

// allRun reports whether no node has ended since it was ready.
func (b *startup) allRun() (bool, error) {
	f, err := b.cluster.read()
	if err == nil && f.Down {
		err = ErrDown
	}
	return !slices.ContainsFunc(f.Nodes, func(n Node) bool {
		return slices.Contains(b.ids, n.ID) && (n.State() == Dead || n.Exiting())
	}), err
}

// sleep waits for d, and returns the context's cause if ctx ends first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
