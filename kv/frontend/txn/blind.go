package txn

import (
	"slices"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/redis/command"
)

// A blind write does not depend on its key's old state, so the coordinator neither copies nor validates that key. Bulk
// loads consist of such writes, and would spend most of their time on these copies.
//
// Invariant: the workspace's store does not have blind writes, so no other job of the batch may use their keys. A key that
// an earlier job has used is not written blindly, and a later job that uses one waits for the next batch.

// maxBlindWrite is the size of a key and its value up to which no limit but MaxValue can refuse them.
const maxBlindWrite = 4 << 10

// blindWrites are those of a batch.
type blindWrites struct {
	keys  map[string]bool // nil: the workspace allows none
	bytes int64
}

// isBlind reports whether a command is a plain SET that needs no copy of its key.
func (p *Workspace) isBlind(cmd command.Parsed) bool {
	if cmd.Spec.Name != "set" || len(cmd.Args) != 3 || len(cmd.Args[1])+len(cmd.Args[2]) > min(maxBlindWrite, p.ctx.MaxValue) {
		return false
	}
	failure, asked := p.groups.synced[p.groups.groupOf(cmd.Args[1])] // an unavailable group must fail only its own jobs
	return asked && failure == nil && p.byKey[string(cmd.Args[1])] == nil
}

// writeBlindly records a prefix of the commands if all are blind writes, and returns its replies. Otherwise there are none.
func (p *Workspace) writeBlindly(commands []command.Parsed) (replies []kv.Reply, err error) {
	if p.blind.keys == nil || slices.ContainsFunc(commands, func(cmd command.Parsed) bool { return !p.isBlind(cmd) }) {
		return nil, nil
	}
	p.groups.tx.Stats.BlindRuns.Add(1)
	replies = make([]kv.Reply, 0, len(commands))
	for _, cmd := range commands {
		if len(replies) > 0 && p.blind.bytes >= limits.SmallWrite {
			break
		}
		p.blind.keys[string(cmd.Args[1])] = true
		p.blind.bytes += int64(len(cmd.Args[1]) + len(cmd.Args[2]) + limits.KeyOverhead)
		if err := p.logCommand(cmd.Args); err != nil { // the job keeps its arguments until the batch has ended
			return nil, err
		}
		replies = append(replies, kv.OK)
	}
	return replies, nil
}
