package txn

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"raftkv/kv"
	"raftkv/kv/redis/collection"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
)

// A workspace's clock is frozen, but replicas apply its commands at the later time of the log entry. Four rules make
// the results equal:
//
//   - An expiry time that a key had when it was copied is covered by the key's precondition: after that time the
//     commit is rejected.
//   - An expiry time that a command sets is left out of the logged command. The entry sets all of these at its end, as
//     absolute times, so no key expires between two of its commands.
//   - Field expiry times on which a result depends are covered by execute.Ctx.ValidUntil.
//   - The leader's clock may be behind the workspace's, so keys and fields that a command found expired are deleted
//     explicitly first. Over several groups no key has expired by that clock alone: see groupclocks.go.

// loggedByOutcome lists the single-key commands that are logged by their outcome, because their effect depends on the
// clock, on the key's expiry time, or on its version, which a deferred expiry time changes.
var loggedByOutcome = map[string]bool{
	"expire": true, "expireat": true, "pexpire": true, "pexpireat": true, "getex": true,
	"set": true, "setex": true, "psetex": true, "restore": true, "restore-asking": true, "raftkv.put": true, "raftkv.delifversion": true,
}

// outcome returns a command that repeats the effect of an executed command of loggedByOutcome, whatever the time is. It
// returns nil if the key is unchanged, or if only its deferred expiry time has changed. was is the key before the command.
func (p *Workspace) outcome(spec *command.Spec, args [][]byte, was store.Item) [][]byte {
	key := args[1]
	is, exists := p.ctx.Store.Get(key)
	switch {
	case is.Version == was.Version:
		return nil
	case !exists:
		return [][]byte{[]byte("DEL"), key}
	case is.ExpireAt == 0:
		return args
	case spec.Name == "set" && is.ExpireAt == was.ExpireAt:
		return [][]byte{args[0], key, is.Value, []byte("KEEPTTL")}
	}
	p.deferExpiry(is.ExpireAt)
	switch spec.Name {
	case "set", "setex", "psetex":
		return [][]byte{[]byte("SET"), key, is.Value}
	case "restore", "restore-asking":
		return [][]byte{args[0], key, []byte("0"), args[3], []byte("REPLACE")}
	case "raftkv.put":
		return args[:3]
	}
	return nil
}

// msetExOutcome is outcome for MSETEX, whose keys all get the same expiry time, or all keep theirs.
func (p *Workspace) msetExOutcome(args [][]byte, reply *kv.Reply) [][]byte {
	pairs, options, _ := command.CountedPairs(args)
	is, exists := p.ctx.Store.Get(pairs[0])
	switch {
	case reply.Int == 0:
		return nil
	case !exists:
		return append([][]byte{[]byte("DEL")}, command.Parse(args).Keys...)
	case is.ExpireAt == 0 || slices.ContainsFunc(options, func(o []byte) bool { return command.IsOption(o, "keepttl") }):
		return args
	}
	p.deferExpiry(is.ExpireAt)
	return append([][]byte{[]byte("MSET")}, pairs...)
}

func (p *Workspace) deferExpiry(at int64) {
	if p.deferred == nil {
		p.deferred = make(map[int64]bool)
	}
	p.deferred[at] = true
}

// guardHashExpiry is called before a write. A hash disappears when its last field expires, and a job may have set that
// time itself, so the commit must precede it. Commands on fields are exempt: they give the same result on a new hash,
// unless the old one had an expiry time of its own.
func (p *Workspace) guardHashExpiry(spec *command.Spec, keys [][]byte) {
	for _, key := range keys {
		it, _ := p.ctx.Store.Get(key)
		if it.Kind == store.Hash && (it.ExpireAt != 0 || !strings.HasPrefix(spec.Name, "h")) {
			_, end := collection.ExpiryTimes(it.Value)
			p.ctx.DependsOn(end)
		}
	}
}

// noteExpired is execute.Ctx.OnExpiredField. It logs an HDEL for a field that has expired by the workspace's clock but
// not yet by the state's.
func (p *Workspace) noteExpired(key, field []byte, at int64) {
	if at > p.readAt || p.groups != nil { // its hash may have come from a group with another time
		p.commands = append(p.commands, [][]byte{[]byte("HDEL"), bytes.Clone(key), bytes.Clone(field)})
		p.size += len(key) + len(field)
	}
}

// timeIndependentCommands returns the logged commands, preceded by deletions of expired keys and followed by the
// deferred expiry times.
func (p *Workspace) timeIndependentCommands() [][][]byte {
	var first, last [][][]byte
	for _, c := range p.readSet {
		if c.exists && c.original.ExpiredAt(p.ctx.Store.Clock()) { // the leader's clock may be behind this node's
			first = append(first, [][]byte{[]byte("DEL"), c.key})
		}
		// RENAME and COPY may have passed a deadline on to another key.
		if is, _ := p.ctx.Store.Get(c.key); p.deferred[is.ExpireAt] && p.written(c) {
			last = append(last, expireAt(c.key, is.ExpireAt))
		}
	}
	if len(p.commands) == 0 {
		return last
	}
	return append(append(first, p.commands...), last...)
}

func expireAt(key []byte, at int64) [][]byte {
	return [][]byte{[]byte("PEXPIREAT"), key, strconv.AppendInt(nil, at, 10)}
}
