// Package clusterreply interprets the replies by which a Redis Cluster steers its clients: it classifies error replies
// (definite, retryable or uncertain), and parses MOVED redirects and CLUSTER SLOTS.
//
// The package states facts about a reply. The policy, for example whether to retry, belongs to the caller.
package clusterreply

import "raftkv/kv"

// Class is the meaning of an error reply. All classes but Uncertain are definite: the reply is the outcome of this
// attempt, though not of earlier attempts of the same write.
type Class uint8

// The classes.
const (
	CommandError  Class = iota // the command's own result, for example WRONGTYPE; a retry gets the same
	Moved                      // not executed: another node serves the slot
	Unavailable                // not executed: the group has no leader, or applies backpressure
	Loading                    // not executed: the node is starting
	TryAgain                   // not executed, for another transient reason
	NoSpace                    // not executed: the memory or the disk is full
	Denied                     // not executed: the password or a permission is missing
	Aborted                    // not executed: a command of the transaction was refused when it was queued
	StaleSequence              // the session has already executed a later write
	Uncertain                  // the command may have taken effect, or may still do so
)

// tooManyClients comes instead of the reply to a connection's first command.
const tooManyClients kv.ReplyError = "ERR max number of clients reached"

// Classify returns the class of an error reply.
func Classify(e kv.ReplyError) Class {
	switch e.Code() {
	case "MOVED":
		return Moved
	case "CLUSTERDOWN", "BUSY":
		return Unavailable
	case "LOADING":
		return Loading
	case "TRYAGAIN", "MASTERDOWN":
		return TryAgain
	case "OOM":
		return NoSpace
	case "NOAUTH", "WRONGPASS", "NOPERM":
		return Denied
	case "EXECABORT":
		return Aborted
	case "SEQOUTDATED":
		return StaleSequence
	case "UNCERTAIN":
		return Uncertain
	}
	switch e {
	case kv.ErrDiskFull:
		return NoSpace
	case tooManyClients:
		return TryAgain
	}
	return CommandError
}

// Retryable reports whether the command was not executed, and may succeed soon or at another node.
func (c Class) Retryable() bool { return c == Unavailable || c == Loading || c == TryAgain }
