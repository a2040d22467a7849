package redisserver

import (
	"bytes"
	"slices"
	"strings"

	"raftkv/kv"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/redis/command"
)

// At full memory producers are refused and workers go on. A script is a worker's if it removes or moves data before it
// adds any. Its later commands are then admitted, and its net growth must fit into limits.WorkerReserve. Redis has a
// similar rule, but accepts a first write without effect and sets no bound.

// scriptRole is what the writes of a script's run have shown it to be.
type scriptRole int

const (
	undecided scriptRole = iota
	producer
	worker
)

// after returns the role once a command has been executed.
func (role scriptRole) after(spec *command.Spec, r *kv.Reply) scriptRole {
	switch {
	case role != undecided || !spec.Write() || r.Kind == kv.Error:
		return role
	case spec.DenyOOM() && !spec.Moves():
		return producer
	case changesOnlyExpiry(spec.Name): // they remove nothing now
		return role
	case r.Kind == kv.Int && r.Int > 0, r.Kind == kv.Bulk, slices.ContainsFunc(r.Elems, func(e kv.Reply) bool { return e.Kind != kv.Nil }):
		return worker
	}
	return role
}

func changesOnlyExpiry(name string) bool {
	return strings.Contains(name, "expire") || strings.HasSuffix(name, "getex") || strings.HasSuffix(name, "persist")
}

// renewsLock reports whether a command sets a key to the value that it has, as workers do to keep a job's lock.
func renewsLock(on *txn.Workspace, cmd command.Parsed) bool {
	if cmd.Spec.Name != "set" || on == nil || !on.CoversSlot(cmd.Slot) {
		return false
	}
	value, found := on.Peek(cmd.Args[1])
	return found && bytes.Equal(value, cmd.Args[2])
}
