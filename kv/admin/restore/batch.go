package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/clusterreply"
	"raftkv/kv/security/password"
)

const (
	// batchRecords and batchBytes bound one batch. Several batches are in flight at once, so that nodes can group
	// commit the writes of several connections.
	batchRecords       = 1000
	batchBytes         = 1 << 20
	maxBatchesInFlight = 8
	// batchTimeout is how long a node may take to answer a batch.
	batchTimeout = 10 * time.Second
	// stallTimeout is how long retries may go on without any progress. An election fits into it.
	stallTimeout = 60 * time.Second
	// retryDelay is the pause between two attempts.
	retryDelay = 100 * time.Millisecond
)

// sendAll runs a task on all records of a source, in any order.
func sendAll(ctx context.Context, to *routedPool, do task, from Source) error {
	c := &batchSender{routes: to, task: do, inFlight: make(chan struct{}, maxBatchesInFlight)}
	return c.run(ctx, from)
}

// sendInOrder is sendAll with one batch in flight, so that the records of a key arrive in order unless one fails.
// Records for which obsolete returns true are not retried.
func sendInOrder(ctx context.Context, to *routedPool, do task, from Source, obsolete func(*Record) bool) error {
	c := &batchSender{routes: to, task: do, inFlight: make(chan struct{}, 1), obsolete: obsolete}
	return c.run(ctx, from)
}

func (c *batchSender) run(ctx context.Context, from Source) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c.ctx, c.fail = ctx, cancel
	err := from(c.add)
	c.flush()
	c.sending.Wait()
	if failed := context.Cause(ctx); failed != nil {
		return failed
	}
	return err
}

// batchSender collects records and sends them in batches. add is safe for concurrent use, and blocks while too many
// batches are in flight (backpressure).
type batchSender struct {
	ctx      context.Context // ends with the first failure
	fail     context.CancelCauseFunc
	routes   *routedPool
	task     task
	inFlight chan struct{} // semaphore
	sending  sync.WaitGroup

	obsolete func(*Record) bool // or nil

	mu    sync.Mutex
	batch []*Record
	bytes int
}

func (c *batchSender) add(r Record) error {
	if c.ctx.Err() != nil {
		return context.Cause(c.ctx)
	}
	c.mu.Lock()
	r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
	c.batch = append(c.batch, &r)
	c.bytes += len(r.Key) + len(r.Value) + r.weight
	full := len(c.batch) >= batchRecords || c.bytes >= batchBytes
	c.mu.Unlock()
	if full {
		c.flush()
	}
	return nil
}

// flush sends the collected records as soon as another batch may be in flight.
func (c *batchSender) flush() {
	c.inFlight <- struct{}{}
	c.mu.Lock()
	batch := c.batch
	c.batch, c.bytes = nil, 0
	c.mu.Unlock()
	c.sending.Go(func() {
		defer func() { <-c.inFlight }()
		if err := c.sendWithRetries(batch); err != nil {
			c.fail(err)
		}
	})
}

// sendWithRetries sends a batch, and retries the records that did not get through.
func (c *batchSender) sendWithRetries(batch []*Record) error {
	progress := time.Now()
	for len(batch) > 0 {
		left, err := c.sendOnce(batch)
		if final := (fatalError{}); errors.As(err, &final) {
			return final.error
		}
		if c.obsolete != nil {
			left = slices.DeleteFunc(left, c.obsolete)
		}
		switch {
		case len(left) < len(batch):
			progress = time.Now()
		case time.Since(progress) > stallTimeout:
			return fmt.Errorf("the restore timed out after %v without progress: %w", stallTimeout, err)
		}
		if batch = left; len(batch) == 0 {
			break
		}
		if timing.Pause(c.ctx, retryDelay); c.ctx.Err() != nil {
			return c.ctx.Err()
		}
		_ = c.routes.refresh(c.ctx) // keep the old routes until a node answers
	}
	return nil
}

// fatalError is an error that a retry cannot fix.
type fatalError struct{ error }

// sendOnce sends a batch to its nodes concurrently. It returns the records to retry, and the reason.
func (c *batchSender) sendOnce(batch []*Record) (left []*Record, why error) {
	parts := make(map[string][]*Record)
	for _, r := range batch {
		addr := c.routes.owner(r.Key)
		parts[addr] = append(parts[addr], r)
	}
	var mu sync.Mutex
	var all sync.WaitGroup
	for addr, part := range parts {
		all.Go(func() {
			again, err := c.sendToNode(addr, part)
			mu.Lock()
			defer mu.Unlock()
			left, why = append(left, again...), errors.Join(why, err)
		})
	}
	all.Wait()
	return left, why
}

// sendToNode sends records to one node.
func (c *batchSender) sendToNode(addr string, part []*Record) (left []*Record, why error) {
	if addr == "" {
		return part, kv.ErrNoLeader
	}
	conn, err := c.routes.get(addr)
	if err != nil {
		if errors.Is(err, password.ErrCleartext) {
			err = fatalError{err}
		}
		return part, err
	}
	// Ctrl-C ends the waiting, too.
	unwatch := context.AfterFunc(c.ctx, conn.Close)
	defer unwatch()
	var wire []byte
	for _, r := range part {
		wire = c.task.appendCommands(wire, r)
	}
	each := c.task.commandsPerRecord()
	replies := make([]kv.Reply, each)
	answered := 0
	err = conn.Pipeline(batchTimeout, wire, each*len(part), func(i int, reply kv.Reply) {
		if replies[i%each] = reply; (i+1)%each > 0 {
			return
		}
		r := part[answered]
		answered++
		if failed := retryReason(replies); failed != nil {
			left, why = append(left, r), failed
			return
		}
		c.task.handleReplies(r, replies)
	})
	if err != nil {
		if refused := kv.ReplyError(""); errors.As(err, &refused) {
			err = fatalError{err}
		}
		return append(left, part[answered:]...), err
	}
	c.routes.put(addr, conn)
	return left, why
}

// retryReason returns why a record's commands must be sent again, or nil.
func retryReason(replies []kv.Reply) error {
	for _, reply := range replies {
		if reply.Kind != kv.Error {
			continue
		}
		switch e := kv.ReplyError(reply.Str); clusterreply.Classify(e) {
		case clusterreply.CommandError, clusterreply.StaleSequence: // the task handles these
		case clusterreply.NoSpace, clusterreply.Denied:
			return fatalError{e}
		default: // also after UNCERTAIN, since the commands may be repeated
			return e
		}
	}
	return nil
}
