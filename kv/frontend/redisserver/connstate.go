package redisserver

import (
	"slices"

	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/redis/command"
)

// Invariant: a temporary error never leaves a connection in service without the state that its client has asked for.
//
// Redis has no temporary errors for SELECT, SUBSCRIBE or MULTI, so libraries do not repeat them. All libraries restore that
// state on a new connection. The connection is therefore closed if such a command is refused because the node
//
//   - is loading (LoadingResponder closes it when loading ends),
//   - cannot confirm its users, or
//   - does not know the feature level yet.
//
// WATCH also fails during elections, which must disconnect no client. Its EXEC aborts instead: see failedwatch.go.

// changesState reports whether a command changes the meaning of the connection's later commands, or the messages that it gets.
// CLIENT SETINFO does neither.
func changesState(args [][]byte) bool {
	spec := command.Lookup(args[0])
	if spec == nil {
		return false
	}
	switch spec.Name {
	case "auth", "select", "readonly", "readwrite", "multi", "exec", "discard", "watch", "unwatch", "monitor", "raftkv.watch":
		return true
	case "hello":
		return len(args) > 1
	case "client":
		isSubcommand := func(name string) bool { return command.Is(args[1], name) }
		return len(args) > 1 && slices.ContainsFunc([]string{"setname", "reply", "tracking", "caching"}, isSubcommand)
	}
	return pubsub.Subscribes(spec.Name)
}
