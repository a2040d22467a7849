package group

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/platform/rawio"
	"raftkv/kv/redis/execute"
	"raftkv/kv/replication/fsm"
)

// This is where a write such as SET becomes a Raft log entry, by group commit:
//
//  1. Connections queue their commands as Proposals (Group.Propose).
//  2. The proposer takes the queued proposals as one batch (proposer.go).
//  3. entryBuilder.send concatenates the batch behind one header and hands the entry to Raft.
//  4. Once the entry is committed and applied, the proposer distributes its replies.
//
// Only one entry is in flight, and the next batch accumulates meanwhile. All commands of a batch share the cost of one
// fsync and one round trip to the followers. A proposal is never split, and keeps its order within the entry.

// proposalSink is the destination of a proposer's batches: the Raft log on a leader, the leader on a follower.
type proposalSink interface {
	// send submits a batch, to be executed as a unit and in order. The proposals must not change before it returns.
	send(batch []*Proposal) inflightBatch
}

// inflightBatch is a batch that has been handed to a proposalSink.
type inflightBatch struct {
	// outcome waits for a *fsm.Result, or an error that outcomeOf can classify. It is called once, and returns in
	// bounded time.
	outcome func() (response any, err error)
	// ended is called before the clients get their replies.
	ended func(response any, failure error)
}

// entryBuilder is the leader's proposalSink: it turns each batch into one log entry.
type entryBuilder struct {
	apply       func(entry []byte, traced bool, timeout time.Duration) raft.ApplyFuture // traced: by all nodes
	wantReplies func(entry []byte)
	authors     func([]fsm.Author)   // reports the authors of that entry; may be nil
	now         func() int64         // ms since the Unix epoch
	limits      func() execute.Usage // resource limits of the next entry; nil or zero: none
	observe     func(commands, bytes int, took time.Duration)
	trace       entryTrace
	// committed is called after an entry is committed. It may be nil.
	committed func()
}

func (m *entryBuilder) send(batch []*Proposal) inflightBatch {
	size, commands := 0, 0
	for _, p := range batch {
		size += len(p.Commands)
		commands += len(p.Ends)
	}
	kind := batch[0].kind
	if kind == 0 {
		kind = fsm.Commands
		if commands == 0 {
			kind = fsm.Tick
		}
	}
	head := fsm.Entry{Kind: kind, Clock: m.now()}
	if (kind == fsm.Commands || kind == fsm.TwoPhase) && m.limits != nil {
		head.Limit = m.limits()
	}
	entry := head.AppendHeader(rawio.AllocNoZero(fsm.MaxHeader + size)[:0])
	for _, p := range batch {
		entry = rawio.Append(entry, p.Commands)
	}
	if m.authors != nil {
		m.authors(authorsOf(batch))
	}
	m.wantReplies(entry)
	p := proposing{batch, kind, commands, len(entry), time.Now()}
	m.trace.proposed(p)
	future := m.apply(entry, m.trace.rare, proposeTimeout)
	return inflightBatch{
		outcome: func() (any, error) {
			if err := future.Error(); err != nil {
				return nil, err
			}
			return future.Response(), nil
		},
		ended: func(response any, failure error) {
			m.trace.answered(p, response, failure)
			if failure == nil && m.observe != nil {
				m.observe(commands, len(entry), time.Since(p.start))
			}
			if failure == nil && m.committed != nil {
				m.committed()
			}
		},
	}
}

var _ proposalSink = (*entryBuilder)(nil)

// dropRefused makes the checks that must hold at the last moment before a batch is sent. It removes the proposals that are
// bound to another term, whose Valid returns false, or for which the disk has no room, and fails them with a definite error.
func (q *proposer) dropRefused(batch []*Proposal) []*Proposal {
	return slices.DeleteFunc(batch, func(p *Proposal) bool {
		var refusal kv.ReplyError
		if p.within != 0 && q.term != nil && p.within != q.term() || p.Valid != nil && !p.Valid() {
			refusal = kv.ErrNoLeader
		} else if q.space != nil {
			refusal = q.space(p)
		}
		if refusal != "" {
			p.fail(refusal)
		}
		return refusal != ""
	})
}
