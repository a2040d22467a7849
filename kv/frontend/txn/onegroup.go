package txn

import (
	"context"
	"errors"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

// A job or command of a pipeline whose keys are in one group runs across groups only in order to share log entries. So it leaves
// that transaction if it is slow, which would delay all clients of the coordinator, or if it needs many calls to another node. It
// is undone, its pipeline ends before it, and the client's node runs it in its group. It does that after errUnavailable.

// maxRemoteNodes is the most B-tree nodes that such a job fetches from other nodes, which is enough for a few elements. A
// transaction that only reads saves no entry, so it fetches none.
const maxRemoteNodes = 16

// MarkOneGroup marks the running job as one that may leave the transaction.
func (p *Workspace) MarkOneGroup() {
	p.marks.oneGroup = true
	if s := p.groups; s.brief == nil { // the jobs of a batch begin within batchTime, so they can share a timer
		s.brief, s.endBrief = context.WithTimeoutCause(s.ctx, longBatch, errUnavailable)
	}
}

// chargeRemoteNode counts a B-tree node that must come from another node.
func (p *Workspace) chargeRemoteNode() error {
	p.marks.remoteNodes++
	if p.marks.oneGroup && (p.readOnly || p.marks.remoteNodes > maxRemoteNodes) {
		return errUnavailable
	}
	return nil
}

// executeOrLeave is Execute for a plain command of a pipeline, whose keys have been fetched.
func (p *Workspace) executeOrLeave(cmd command.Parsed) (reply kv.Reply, left bool, err error) {
	if len(p.groups.trees) == 0 {
		reply, err = p.Execute(cmd)
		return reply, false, err
	}
	p.marks.oneGroup, p.marks.remoteNodes = true, 0
	return p.Attempt(func(*Workspace) (kv.Reply, error) {
		reply, err := p.Execute(cmd)
		if errors.Is(err, errUnavailable) {
			err, p.fetchErr = errUnavailable.reply, nil
		}
		return reply, err
	})
}
