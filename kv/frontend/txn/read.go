package txn

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/replication/group"
)

// maxReadTries bounds the runs of a read-only job that keeps conflicting.
const maxReadTries = 3

const errReadsBusy kv.ReplyError = "BUSY other large reads use the memory for copies; nothing was done, try again"

// Read runs a read-only job on a consistent view of its keys. It takes no locks and writes no log entry. After
// maxReadTries conflicts the reply is ErrTooManyConflicts.
func (r *Runner) Read(g routing.Group, slot uint16, run Job) kv.Reply {
	reply, overLimit := r.read(g, slot, run, &r.copiedByReads)
	if !overLimit {
		return reply
	}
	select {
	case r.extraRead <- struct{}{}:
	case <-time.After(lockTimeout):
		return errReadsBusy.Reply()
	}
	defer func() { <-r.extraRead }()
	reply, _ = r.read(g, slot, run, nil)
	return reply
}

// read is Read with a limit on copies that is shared unless copied is nil. There is no reply if other reads have used that up.
func (r *Runner) read(g routing.Group, slot uint16, run Job, copied *atomic.Int64) (_ kv.Reply, overLimit bool) {
	start, snapshot := time.Now(), false
	for range maxReadTries {
		if err := g.ReadIndex(r.ctx, group.Linearizable); err != nil {
			return routing.ErrorOf(err).Reply(), false
		}
		r.Throttle.Wait()
		on := newReadWorkspace(g, r.workspaceSlot(slot), r.MaxValue)
		on.maxSize, on.copiedByReads = r.CommandLimit(), copied
		if snapshot {
			on.takeSnapshot()
		}
		var reply kv.Reply
		var err error
		timing.RunLong(r.Hurry, func() { reply, err = run(on) })
		err = cmp.Or(on.validate(), err)
		on.Close()
		snapshot = on.wantsSnapshot
		if err == nil {
			routing.CountRead(g, slot, &reply)
			r.OnReply(g.ID(), false, &reply, start)
			return reply, false
		}
		if on.overSharedLimit {
			return kv.Reply{}, true
		}
		if !errors.Is(err, errConflict) {
			return errorOf(err).Reply(), false
		}
	}
	return ErrTooManyConflicts.Reply(), false
}

// ReadLong is Execute with a read index.
func (r *Runner) ReadLong(ctx context.Context, g routing.Group, cmd command.Parsed) (reply kv.Reply) {
	if err := g.ReadIndex(ctx, group.Linearizable); err != nil {
		return routing.ErrorOf(err).Reply()
	}
	timing.RunLong(r.Hurry, func() { reply = Execute(g, cmd) })
	routing.CountRead(g, cmd.Slot, &reply)
	return reply
}

// Execute runs a long read-only command on copies of its values, so that it does not hold the state's lock. The caller
// must have waited for a read index.
func Execute(g routing.Group, cmd command.Parsed) kv.Reply {
	snapshot := false
	for range maxReadTries {
		on := newReadWorkspace(g, cmd.Slot, 0)
		if snapshot {
			on.takeSnapshot()
		}
		reply, err := on.Execute(cmd)
		err = cmp.Or(on.validate(), err)
		on.Close()
		snapshot = on.wantsSnapshot
		switch {
		case err == nil:
			return reply
		case !errors.Is(err, errConflict):
			return routing.ErrorOf(err).Reply()
		}
	}
	return ErrTooManyConflicts.Reply()
}
