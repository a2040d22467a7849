package group

import (
	"slices"
	"strings"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/replication/fsm"
)

// This file is the leader's memory admission. Front ends check each write when it arrives, but cannot see the writes
// that are on their way, or the leader's memory.

const (
	// SmallWrite is the growth in bytes that is admitted whenever memory is not full, as in Redis. More must fit.
	SmallWrite = 1 << 20
	// WorkerReserve is the memory beyond the limit that only workers may use, in bytes. Taking a job adds a lock or a
	// second index before finishing the job frees memory, so a full queue could not drain without it.
	WorkerReserve = 8 << 20
	// recheckedBytes is the size above which a proposal is checked again when it leaves the queue. It is then a single
	// write: pipelines are cut at this size.
	recheckedBytes = 256 << 10
)

// ErrNoRoom refuses a write that is larger than the free memory.
const ErrNoRoom kv.ReplyError = "OOM the write is larger than the memory that is left (flag --max-memory); nothing was done"

// dropOversized fails the large proposals of a batch that no longer fit into memory. Earlier entries have been
// applied, or are counted, so concurrent writes cannot each claim the same free bytes.
func (q *proposer) dropOversized(batch []*Proposal) []*Proposal {
	kept, admitted := batch[:0], q.pipelinedBytes.Load()
	for _, p := range batch {
		if size := int64(len(p.Commands)); size > recheckedBytes && q.freeMemory != nil && p.kind == 0 && !p.Needed {
			free := q.freeMemory() - admitted
			if (free < 0 || size > max(free, SmallWrite)) && !p.drains() {
				p.fail(ErrNoRoom)
				continue
			}
			admitted += size
		}
		kept = append(kept, p)
	}
	clear(batch[len(kept):])
	return kept
}

// drains reports whether the commands may be executed at full memory because they work a queue off.
func (p *Proposal) drains() bool {
	if p.Worker {
		return true
	}
	all := true
	err := fsm.EachCommand(p.Commands, func(args [][]byte) { all = all && movesOrFrees(args) })
	return all && err == nil
}

// movesOrFrees reports whether a command, or each command of a transaction, adds no data or only moves some.
func movesOrFrees(args [][]byte) bool {
	if strings.EqualFold(string(args[0]), command.ExecName) {
		_, commands, err := command.DecodeExec(args)
		return err == nil && !slices.ContainsFunc(commands, func(inner [][]byte) bool { return !movesOrFrees(inner) })
	}
	spec := command.Lookup(args[0])
	return spec != nil && spec.Check(args) == nil && spec.Parse(args).Unwrap().Spec.Moves() || onlyFrees(args)
}
