package txn

import (
	"errors"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/redis/execute"
	"raftkv/kv/replication/group"
	"raftkv/shard/agreed"
)

// This file runs several jobs in one workspace, so that they share a log entry. Invariants:
//
//   - The jobs run one after the other, and each sees the writes of those before it.
//   - A job's reply does not depend on the sharing. A job that reaches a limit of the workspace, or that must see
//     committed state, is undone unless it is the first, and runs again in a later workspace (Isolate).

// batchTime is the running time after which a batch starts no further job.
const batchTime = 20 * time.Millisecond

// marks are the properties that a job declares while it runs.
type marks struct {
	essential, worker, isolated, readOnly, interrupted, wrote bool

	// See onegroup.go.
	oneGroup    bool
	remoteNodes int
}

// MarkEssential marks the running job as one that is admitted even if memory or disk is nearly full. The batch is
// admitted only if all of its jobs are marked.
func (p *Workspace) MarkEssential() { p.marks.essential = true }

// MarkWorker marks the running job as one that the leader admits at full memory, if all jobs of the batch are marked.
func (p *Workspace) MarkWorker() { p.marks.worker = true }

// MarkReadOnly marks the running job as one that writes nothing, and may therefore read versions.
func (p *Workspace) MarkReadOnly() { p.marks.readOnly = true }

// MarkInterrupted marks the running job as one that was killed or has timed out. It answers further runs at once, so a
// retry of its batch must not leave it to the client's node, which would start it anew. p may be nil.
func (p *Workspace) MarkInterrupted() {
	if p != nil {
		p.marks.interrupted = true
	}
}

// Follows sets group.Proposal.Answered for the batch's entry.
func (p *Workspace) Follows(answered time.Time) { p.answered = answered }

// Yield is timing.Yielder.Yield for the work of the whole batch. A job's time in the queue does not count as work.
func (p *Workspace) Yield() { p.yielder.Yield() }

// Isolate keeps the running job from sharing a log entry. p may be nil.
func (p *Workspace) Isolate() {
	if p != nil {
		p.marks.isolated = true
	}
}

// errNotFirst undoes an isolated job that ran behind others. No client sees it.
const errNotFirst kv.ReplyError = "ERR the job must run alone"

// runAll runs a prefix of the batch, at least one job, and returns its length. Of the last pipeline in it only a prefix
// may have run.
func (p *Workspace) runAll(batch []*job) (n int, err error) {
	start := time.Now()
	for _, j := range batch {
		p.job++
		err := p.runPipeline(j, start)
		if j.used, p.used = p.used, nil; err != nil {
			j.snapshot = p.wantsSnapshot
			return 0, err
		}
		if len(j.replies) == 0 {
			break
		}
		n++
	}
	if err := p.validate(); err != nil {
		return 0, err
	}
	return n, nil
}

// runPipeline runs as much of j as the batch has room for, and sets j.replies.
func (p *Workspace) runPipeline(j *job, start time.Time) error {
	j.replies, j.onlyRead, p.replied = j.replies[:0], j.onlyRead[:0], 0
	if p.ctx.Level < agreed.BoundsLevel { // older replicas may not know the commands
		j.runs = j.runs[:1]
	}
	ahead := j.declared
	for i, run := range j.runs {
		if p.completed > 0 && (p.marks.isolated || i >= j.interrupted && !p.hasRoom(start)) {
			break
		}
		p.logsCommands = p.logsCommands || len(j.runs) > 1 || p.groups != nil && p.completed > 0
		if p.groups != nil && len(j.runs) > 1 {
			run = inPipelineAcross(run)
			if i%pipelineFetch == 1 { // not for the first job, whose limits must not depend on the others
				ahead = p.prefetchRemote(ahead)
			}
		}
		reply, kept, err := p.runNext(run)
		if !kept {
			return err
		}
		if !p.marks.wrote {
			j.onlyRead = append(j.onlyRead, i)
		}
		if j.replies = append(j.replies, reply); p.marks.interrupted {
			j.interrupted = max(j.interrupted, i+1)
		}
	}
	if len(j.replies) > max(1, j.interrupted) && time.Since(start) > 5*batchTime { // the last was slow: a conflict must not repeat it
		j.runs = j.runs[:len(j.replies)-1]
	}
	return nil
}

// inPipelineAcross ends a pipeline across groups at a job that its client will try again, since no later job may pass
// that. It also ends it before a large reply, which might not reach the client's node and make all jobs UNCERTAIN.
func inPipelineAcross(run Job) Job {
	return func(p *Workspace) (kv.Reply, error) {
		reply, err := run(p)
		if p.replied += execute.ReplySize(&reply); p.replied > maxPipelineBytes || errors.Is(err, errUnavailable) {
			p.Isolate()
		}
		return reply, err
	}
}

// prefetchRemote copies those of the next keys of a pipeline that would each take a call to another node. It returns the later keys.
func (p *Workspace) prefetchRemote(keys [][]byte) [][]byte {
	n := min(len(keys), 4*pipelineFetch)
	var remote [][]byte
	for _, key := range keys[:n] {
		if p.groups.isRemote(p.groups.groupOf(key)) {
			remote = append(remote, key)
		}
	}
	p.Fetch(remote) //nolint:errcheck // the job that needs a key gets the error
	return keys[n:]
}

// runNext runs one job. kept is false if the job was undone in order to run alone, and after an error.
func (p *Workspace) runNext(run Job) (reply kv.Reply, kept bool, err error) {
	p.marks = marks{}
	mustWait := func() bool { return p.marks.isolated && p.completed > 0 }
	reply, _, err = p.Attempt(func(*Workspace) (kv.Reply, error) {
		reply, err := run(p)
		if abort, ok := errors.AsType[abortError](err); ok {
			err, p.fetchErr = abort.reply, nil
		}
		if err == nil && mustWait() {
			err = errNotFirst
		}
		return reply, err
	})
	if err != nil || mustWait() {
		return reply, false, err
	}
	first := p.completed == 0
	p.common.essential = p.marks.essential && (first || p.common.essential)
	p.common.worker = p.marks.worker && (first || p.common.worker)
	p.completed++
	return reply, true, nil
}

// hasRoom reports whether another job may join a batch that began at start. Growth is bounded because each job is
// admitted by the memory that was free before the batch.
func (p *Workspace) hasRoom(start time.Time) bool {
	weight := p.fetchedBytes + p.usage.Data + p.usage.Reply + int64(p.keyBytes+p.size)
	return !p.marks.isolated && time.Since(start) < batchTime && weight < group.MaxEntryWeight/2 && p.Growth() < limits.SmallWrite
}
