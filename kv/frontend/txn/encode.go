package txn

import (
	"bytes"
	"fmt"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/redis/command"
	"raftkv/shard/agreed"
)

// This file turns a workspace into the command that commits it.
//
// Strings are logged as their final values. Once a script uses a collection, its write commands are logged instead, in a deterministic
// form: SPOP names the members that it chose.

// tooLargeError means that the effects of the jobs do not fit into one log entry.
type tooLargeError struct{ text kv.ReplyError }

func (e tooLargeError) Error() string { return string(e.text) }

// errSize is the refusal of keys and writes of so many bytes.
func (p *Workspace) errSize(bytes int) kv.ReplyError {
	return kv.ReplyError(fmt.Sprintf("ERR the keys and writes of the script or transaction have at least %d bytes, "+
		"the limit is %d (flag --max-command); nothing of it was done", bytes, p.maxSize))
}

// encodeTransaction returns the command to propose: the read set as preconditions, then the writes. It returns nil if
// nothing was written.
func (p *Workspace) encodeTransaction(limit int) ([]byte, error) {
	commands, err := p.effects(limit)
	if len(commands) == 0 || len(p.readSet) == 0 { // without keys there can only be a flush that has found nothing
		return nil, err
	}
	var watches []command.Watch
	for _, c := range p.readSet {
		watches = append(watches, c.precondition())
	}
	watches = p.appendPreconditions(watches, watches[0].Key, p.ctx.ValidUntil, true)
	if err := limits.CheckLoggedArgs(p.ctx.Level, watches, commands); err != "" {
		return nil, tooLargeError{err}
	}
	raw := command.AppendExec(nil, watches, commands)
	if len(raw) > limit {
		return nil, tooLargeError{p.errSize(len(raw))}
	}
	return raw, nil
}

// effects returns the commands that the replicas execute.
func (p *Workspace) effects(limit int) (commands [][][]byte, err error) {
	if p.logsCommands {
		if p.keyBytes+p.size > limit {
			return nil, tooLargeError{p.errSize(p.keyBytes + p.size)}
		}
		return p.timeIndependentCommands(), nil
	}
	size := p.keyBytes
	for _, c := range p.readSet {
		if p.written(c) {
			commands = append(commands, p.effect(c))
			size += limits.Size(commands[len(commands)-1], 0)
		}
	}
	if p.groups != nil && size > limit {
		return nil, tooLargeError{p.errSize(size)}
	}
	return commands, nil
}

// appendPreconditions adds the conditions on time and memory to those on the keys of one group. key is any of these.
func (p *Workspace) appendPreconditions(watches []command.Watch, key []byte, validUntil int64, writes bool) []command.Watch {
	if validUntil != 0 {
		until := uint64(validUntil) //nolint:gosec // a time to come
		watches = append(watches, command.Watch{Key: key, Mark: until, Of: command.OfClock})
	}
	if writes && p.logsCommands && p.ctx.Level >= agreed.BoundsLevel {
		watches = command.AppendNeeds(watches, key, p.usage.Data, p.usage.Reply)
	}
	return watches
}

// precondition returns the check that validates the key. A hash with expiring fields is checked by version unless the
// client WATCHed it, so the expiry of fields that no job read causes no conflict.
func (c *readEntry) precondition() command.Watch {
	if c.original.FirstFieldExpiry() != 0 && !c.watched {
		return command.Watch{Key: c.key, Mark: c.original.Version, Of: command.OfVersion}
	}
	return command.Watch{Key: c.key, Mark: c.modRevision}
}

// effect returns the command that gives a string key its final state. It uses only commands that every release knows.
func (p *Workspace) effect(c *readEntry) [][]byte {
	is, exists := p.ctx.Store.Get(c.key)
	switch {
	case !exists:
		return [][]byte{[]byte("DEL"), c.key}
	case !c.exists || c.omitted > 0 || c.rewritten || !bytes.Equal(is.Value, c.original.Value) || is.ExpireAt == c.original.ExpireAt:
		set := [][]byte{[]byte("SET"), c.key, is.Value}
		if is.ExpireAt != 0 {
			set = append(set, []byte("PXAT"), strconv.AppendInt(nil, is.ExpireAt, 10))
		}
		return set
	case is.ExpireAt == 0:
		return [][]byte{[]byte("PERSIST"), c.key}
	}
	return expireAt(c.key, is.ExpireAt)
}
