package txn

import (
	"context"
	"errors"
	"time"

	"raftkv/kv/frontend/routing"
	"raftkv/kv/replication/group"
)

// On a leader a batch begins without a read index, which would cost a round trip: its log entry validates the read set,
// and commits only if the state was current. Invariant: a result that no entry validates is read, or validated, behind a read
// index that began after the batch did. That concerns a batch that writes nothing or too much, and keyspace commands, whose
// results are not in the read set. OBJECT and MEMORY USAGE take their own read index, and INFO promises none.
//
// A leader that is cut off notices it only after it has proposed the entry, and answers UNCERTAIN. A script that writes nothing takes a
// read index instead, so EVAL_RO never gets UNCERTAIN.

// errNeedsReadIndex has a batch run again at once, behind a read index. It does not count as a conflict.
var errNeedsReadIndex = errors.New("the transaction may have read stale data and must be retried")

// readIndex is the read index of a batch, which is taken at most once.
type readIndex struct {
	ctx   context.Context
	group routing.Group
	taken bool
	took  time.Duration
}

func (r *readIndex) await() error {
	if r.taken {
		return nil
	}
	start := time.Now()
	err := r.group.ReadIndex(r.ctx, group.Linearizable)
	r.taken, r.took = err == nil, time.Since(start)
	return err
}

// awaitReadIndex makes the copies linearizable, unless the workspace began behind a read index.
func (p *Workspace) awaitReadIndex() error {
	if p.readIndex == nil || p.readIndex.taken {
		return nil
	}
	if err := p.readIndex.await(); err != nil {
		return err
	}
	p.partial = true
	err := p.validate()
	if errors.Is(err, errConflict) {
		return errNeedsReadIndex
	}
	return err
}
