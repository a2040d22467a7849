package txn

import (
	"slices"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/redis/command"
	"raftkv/shard"
)

// A blind write does not depend on its key's old state, so the coordinator neither copies nor validates that key. The command is its own
// effect, and a time to live counts from the group's prepare step.
//
//   - A batch of only blind writes takes no read index. So it learns only by a missing vote that a group is unavailable, and then fails as
//     a whole. Until that group answers again, its batches begin with a read index, which fails only the jobs that use it.
//   - In any other batch, pipelines still write blindly: bulk loads would spend most of their time on copies.
//
// Invariant: the workspace's store does not have blind writes, so no other job of the batch may use their keys. A key that
// an earlier job has used is not written blindly, and a later job that uses one waits for the next batch.

// blindWrites are those of a batch.
type blindWrites struct {
	only  bool            // the batch has no other commands
	keys  map[string]bool // of a batch that has; nil: it allows no blind writes
	bytes int64
}

// maxBlindLifetimeBits keeps a time to live far from an overflow, which the group would refuse after the commit.
const maxBlindLifetimeBits = 40

// IsBlind reports whether a command writes strings and answers OK, whatever the state of its keys is.
func IsBlind(cmd command.Parsed) bool {
	isLifetime := func(arg []byte) bool {
		_, err := strconv.ParseUint(string(arg), 10, maxBlindLifetimeBits)
		return err == nil && arg[0] != '0'
	}
	switch args := cmd.Args; cmd.Spec.Name {
	case "mset":
		return len(args) >= 3 && len(args)%2 == 1
	case "setex", "psetex":
		return len(args) == 4 && isLifetime(args[2])
	case "set":
		return len(args) == 3 || len(args) == 5 && (command.IsOption(args[3], "ex") || command.IsOption(args[3], "px")) && isLifetime(args[4])
	}
	return false
}

// isBlindBatch reports whether the jobs can be prepared without a read index.
func (t *transaction) isBlindBatch(jobs []*coordinatedJob, keys [][]byte) bool {
	if len(t.participants) > 0 || slices.ContainsFunc(jobs, func(j *coordinatedJob) bool { return !j.blind }) {
		return false
	}
	owner, doubtful := &t.controller.State().Map().Owner, append(t.stalls.unanswered(), shard.Controller)
	return !slices.ContainsFunc(keys, func(key []byte) bool { return slices.Contains(doubtful, owner[shard.Slot(key)]) })
}

// mayWriteBlindly reports whether a command needs no copies in a batch that has other commands too.
func (p *Workspace) mayWriteBlindly(cmd command.Parsed) bool {
	return p.blind.keys != nil && IsBlind(cmd) && !slices.ContainsFunc(cmd.Keys, func(key []byte) bool {
		failure, asked := p.groups.synced[p.groups.groupOf(key)] // an unavailable group must fail only its own jobs
		return !asked || failure != nil || p.byKey[string(key)] != nil
	})
}

// writePipelineBlindly records a prefix of the commands if all are blind writes, and returns its replies. Otherwise there are none.
func (p *Workspace) writePipelineBlindly(commands []command.Parsed) (replies []kv.Reply, err error) {
	if !p.blind.only && slices.ContainsFunc(commands, func(cmd command.Parsed) bool { return !p.mayWriteBlindly(cmd) }) {
		return nil, nil
	}
	p.groups.tx.Stats.BlindRuns.Add(1)
	replies = make([]kv.Reply, 0, len(commands))
	for _, cmd := range commands {
		if len(replies) > 0 && p.blind.bytes >= limits.SmallWrite {
			break
		}
		if err := p.writeBlindly(cmd); err != nil {
			return nil, err
		}
		replies = append(replies, kv.OK)
	}
	return replies, nil
}

var nameSet = []byte("SET")

// writeBlindly records a blind write. Its job keeps the arguments until the batch has ended, so they are not copied.
func (p *Workspace) writeBlindly(cmd command.Parsed) error {
	p.logsCommands, p.marks.wrote = true, true
	if cmd.Spec.Name != "mset" {
		return p.logBlindWrite(cmd.Args)
	}
	for pair := range slices.Chunk(cmd.Args[1:], 2) {
		if err := p.logBlindWrite([][]byte{nameSet, pair[0], pair[1]}); err != nil {
			return err
		}
	}
	return nil
}

func (p *Workspace) logBlindWrite(args [][]byte) error {
	if p.blind.keys != nil {
		p.blind.keys[string(args[1])] = true
	}
	p.keyBytes += len(args[1]) + limits.KeyOverhead // the limit is the same as for a key that is copied
	p.blind.bytes += int64(limits.Size(args[1:], 1))
	return p.logCommand(args)
}
