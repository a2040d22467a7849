package txn

import (
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
)

// This file has the jobs across groups that are neither MULTI nor scripts: pipelines and RAFTKV.ONCE.

const (
	// pipelineFetch is the number of commands of a pipeline whose keys are fetched together.
	pipelineFetch = 16
	// maxPipelineBytes is the size of the copied keys and the replies at which a pipeline's job ends.
	maxPipelineBytes = 4 << 20
)

// ExecutePipeline executes a prefix of data commands, and returns an array of their replies. The prefix ends before a read
// with a large reply, which might not reach the client's node and would then make the writes UNCERTAIN.
func (p *Workspace) ExecutePipeline(commands []command.Parsed) (kv.Reply, error) {
	p.LogCommands()
	if replies, err := p.writePipelineBlindly(commands); len(replies) > 0 || err != nil {
		return kv.Reply{Kind: kv.Array, Elems: replies}, err
	}
	out := kv.Reply{Kind: kv.Array, Elems: make([]kv.Reply, 0, len(commands))}
	start, copied, replies := time.Now(), p.copied, int64(0)
	var keys [][]byte
	for some := range slices.Chunk(commands, pipelineFetch) {
		if len(out.Elems) > 0 && (!p.hasRoom(start) || p.copied-copied > maxPipelineBytes) {
			break
		}
		keys = keys[:0]
		for i := range some {
			keys = append(keys, some[i].Keys...)
		}
		if err := p.Fetch(keys); err != nil {
			return kv.Reply{}, err
		}
		for _, cmd := range some {
			r, left, err := p.executeOrLeave(cmd)
			if err != nil || left {
				return out, err
			}
			size := int64(execute.ReplySize(&r))
			if size <= maxPipelineBytes || cmd.Spec.Write() {
				out.Elems = append(out.Elems, r)
			}
			if replies += size; replies > maxPipelineBytes {
				return out, nil
			}
		}
	}
	return out, nil
}

// ExecuteOnce executes the command of a valid RAFTKV.ONCE, and has the session's group remember the reply. That group
// votes fsm.ErrSessionUsed unless the sequence number is new, so the workspace need not read the session.
func (p *Workspace) ExecuteOnce(cmd command.Parsed) (kv.Reply, error) {
	p.Isolate() // another job of the batch could be a repetition
	if err := p.Fetch(cmd.TouchedKeys()); err != nil {
		return kv.Reply{}, err
	}
	p.logsCommands, p.ctx.KeepsReply = true, true
	defer func() { p.ctx.KeepsReply = false }()
	reply, err := p.Execute(*cmd.Inner)
	if err != nil {
		return kv.Reply{}, err
	}
	return reply, p.logCommand(fsm.SessionEffect(cloneArgs(cmd.Args[:4]), resp.AppendReply(nil, &reply, 3)))
}

// SpansGroups reports whether the workspace may hold keys of any groups. p may be nil.
func (p *Workspace) SpansGroups() bool { return p != nil && p.groups != nil }
