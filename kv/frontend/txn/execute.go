package txn

import (
	"bytes"
	"errors"
	"slices"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// This file executes commands in a workspace, and records them for the log.

// Execute runs a data command in the workspace, and records it for the log if it writes.
func (p *Workspace) Execute(cmd command.Parsed) (kv.Reply, error) {
	if len(cmd.Keys) == 0 && cmd.Spec.FirstKey > 0 { // p may be nil here
		return execute.WithoutKeys(cmd.Spec, cmd.Args), nil
	}
	if p.blind.only {
		return kv.OK, p.writeBlindly(cmd)
	}
	if err := p.fetchFor(cmd); err != nil {
		return kv.Reply{}, err
	}
	if p.groups == nil || len(cmd.Keys) == 0 {
		return p.executeFetched(cmd)
	}
	if !p.readOnly {
		p.ctx.Tentative = !p.marks.readOnly
	}
	if p.marks.readOnly && cmd.Spec.Name == "raftkv.version" && p.written(p.byKey[string(cmd.Keys[0])]) {
		p.Isolate() // the write of an earlier job has no version yet
	}
	p.beginCommand(cmd.Keys)
	defer p.endCommand()
	return p.executeFetched(cmd)
}

func (p *Workspace) fetchFor(cmd command.Parsed) error {
	if ignoresValues[cmd.Spec.Name] {
		return p.fetch(cmd.Keys, unneededValues)
	}
	return p.fetchValues(cmd.Keys)
}

func (p *Workspace) executeFetched(cmd command.Parsed) (kv.Reply, error) {
	spec, args, keys := cmd.Spec, cmd.Args, cmd.Keys
	var before map[string]uint64
	switch {
	case !spec.Write() || cmd.Slot < shard.Slots && p.groups == nil:
	case p.needsSplit(cmd):
		before = p.versionsOf(keys)
	case p.groups == nil && len(spec.Patterns(args)) > 0 && !p.group.Serves(cmd.Slot): // the state machine would refuse it
		p.Isolate()
		return kv.Reply{}, errOtherGroup
	}
	var was store.Item
	if loggedByOutcome[spec.Name] {
		was, _ = p.ctx.Store.Get(args[1])
	}
	if p.logsCommands && spec.Write() {
		p.guardHashExpiry(spec, keys)
	}
	p.ctx.Rewritten, p.ctx.Limit, p.ctx.OnExpiredField = nil, p.limit, nil
	if spec.Write() {
		p.marks.wrote = true
		p.ctx.Limit, p.ctx.OnExpiredField = p.limit.Without(p.usage), p.noteExpired
	}
	reply := p.run(spec, args)
	if p.fetchErr != nil {
		return kv.Reply{}, p.fetchErr
	}
	if p.groups == nil && p.sawExpiredField() {
		return kv.Reply{}, errConflict
	}
	if p.ctx.Refusal != "" { // the commands that follow may depend on this one
		p.Isolate()
		return kv.Reply{}, p.ctx.Refusal
	}
	if spec.Write() {
		p.usage = p.usage.Add(p.ctx.Used)
		p.noteFreed(keys)
	}
	p.logsCommands = p.logsCommands || p.ctx.Store.Collections() > 0 || spec.Level >= agreed.CollectionsLevel
	switch {
	case !spec.Write() || reply.Kind == kv.Error:
		return reply, nil
	case before != nil:
		return reply, p.logSplit(cmd, &reply, before)
	case p.HoldsLocks():
		p.noteEffectOn(keys...)
	}
	return reply, p.logCommand(p.commandToLog(spec, args, &reply, was))
}

// logCommand records a command for the log, unless it is nil.
func (p *Workspace) logCommand(args [][]byte) error {
	if args == nil {
		return nil
	}
	if p.size += limits.Size(args, 0); p.keyBytes+p.size <= p.maxSize {
		p.commands = append(p.commands, args)
	} else if p.logsCommands {
		return tooLargeError{p.errSize(p.keyBytes + p.size)}
	}
	return nil
}

// fetchAborted is the panic value that unwinds a command when a B-tree node cannot be fetched.
type fetchAborted struct{}

// run executes a command whose keys have been fetched.
func (p *Workspace) run(spec *command.Spec, args [][]byte) kv.Reply {
	return untilFetchFails(func() kv.Reply { return execute.Run(&p.ctx, spec, args) })
}

// untilFetchFails calls fn, and recovers fetchAborted. The workspace then has a fetchErr.
func untilFetchFails(fn func() kv.Reply) kv.Reply {
	defer func() {
		if r := recover(); r != nil && r != any(fetchAborted{}) {
			panic(r)
		}
	}()
	return fn()
}

// commandToLog returns a deterministic command with the same effect as the one just executed, or nil if it had none.
func (p *Workspace) commandToLog(spec *command.Spec, args [][]byte, reply *kv.Reply, was store.Item) [][]byte {
	switch {
	case spec.Name == "msetex":
		args = p.msetExOutcome(args, reply)
	case p.ctx.Rewritten != nil:
		args = p.ctx.Rewritten
	case loggedByOutcome[spec.Name]:
		args = p.outcome(spec, args, was)
	case spec.Name == "spop": // log the members that were chosen at random
		args = [][]byte{[]byte("SREM"), args[1]}
		if p.ctx.Level >= agreed.StreamsLevel {
			args[0] = []byte("RAFTKV.SPOP") // so that the keyspace notification is named spop
		}
		if reply.Kind == kv.Bulk {
			args = append(args, reply.Str)
		}
		for _, e := range reply.Elems {
			args = append(args, e.Str)
		}
		if len(args) == 2 {
			return nil // nothing was popped
		}
	}
	return cloneArgs(args)
}

func cloneArgs(args [][]byte) [][]byte {
	out := slices.Clone(args)
	for i, a := range args {
		out[i] = bytes.Clone(a)
	}
	return out
}

// Attempt runs a job, or a part of one, under a savepoint. If it fails with a job error (see AsJobError), its writes
// are rolled back and the error becomes the reply. p is nil for a job without keys.
func (p *Workspace) Attempt(run Job) (reply kv.Reply, failed bool, err error) {
	changes, commands, size, rewritten, freed := 0, 0, 0, 0, 0
	var usage execute.Usage
	var flushed [database.Count]bool
	if p != nil {
		usage, rewritten, freed, flushed = p.usage, len(p.rewritten), len(p.freed), p.flushed
		if commands, size = len(p.commands), p.size; p.ctx.Store != nil {
			changes = p.ctx.Store.Savepoint()
		}
	}
	reply, err = run(p)
	own, is := AsJobError(err)
	if !is {
		return reply, false, err
	}
	if p != nil {
		p.commands, p.size, p.usage, p.flushed = p.commands[:commands], size, usage, flushed
	}
	if p != nil && p.ctx.Store != nil {
		p.ctx.Store.RollbackTo(changes)
		p.undoRewrites(rewritten)
		p.undoFreed(freed)
		if errors.Is(p.fetchErr, own) {
			p.fetchErr = nil
		}
	}
	return own.Reply(), true, nil
}

// AsJobError reports whether err is the job's own failure, which becomes its reply. Any other error invalidates the
// whole workspace.
func AsJobError(err error) (own kv.ReplyError, ok bool) {
	own, ok = errors.AsType[kv.ReplyError](err)
	return own, ok && own != kv.ErrUnserved && own != kv.ErrLocked
}
