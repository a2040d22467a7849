package archive

import (
	"fmt"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/fsm"
)

// The groups of a transaction commit it at different times by their clocks. So a past state contains a transaction
// exactly if its commit timestamp, which is the same in all groups, is not after the moment:
//
//   - A replay stops before an entry that commits a later transaction (CommitTime).
//   - An earlier one was prepared before the moment, but may have been resolved after it (ResolvePrepared).

// StepOf returns the step of two-phase commit that an entry has.
func StepOf(log *raft.Log) (step fsm.Step, ok bool) {
	e, err := fsm.DecodeLog(log)
	if log.Type != raft.LogCommand || err != nil || e.Kind != fsm.TwoPhase {
		return step, false
	}
	step, err = fsm.DecodeStep(e.Payload)
	return step, err == nil
}

// CommitTime returns the timestamp of the last transaction that an entry names as committed, in µs, or 0.
func CommitTime(log *raft.Log) int64 {
	step, _ := StepOf(log)
	return step.Committed.Time
}

// ResolvePrepared ends the transaction that is prepared after Replay, if there is one. It searches the later entries for
// the outcome, and applies the effects if the transaction has committed up to the given timestamp in µs. The stream
// needs Moment.Rest, and is of no further use.
func (p *Replayer) ResolvePrepared(until int64) error {
	locks := p.State.Locks()
	if locks == nil {
		return nil
	}
	index := p.Index
	defer func() { p.Index = index }()
	for log := p.Next; log != nil; {
		if step, ok := StepOf(log); ok && step.ID.After(locks.ID) {
			resolve := fsm.Step{ID: step.ID}
			if step.Committed.Time <= until {
				resolve.Committed = step.Committed
			}
			entry := append(fsm.AppendHeader(nil, fsm.TwoPhase, p.State.Clock()), resolve.Encode()...)
			p.State.Apply(&raft.Log{Index: index, Term: p.term, Type: raft.LogCommand, Data: entry})
			return p.State.Err()
		}
		var err error
		p.Index = log.Index
		if log, err = p.next(); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: the outcome of transaction %v is missing", ErrBroken, locks.ID)
}
