package redisserver

import (
	"slices"

	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/redis/command"
	"raftkv/shard/agreed"
)

// Invariant: a temporary error never leaves a connection in service without the state that its client has asked for.
//
// Redis has no temporary errors for SELECT, SUBSCRIBE or MULTI, so libraries do not repeat them. All libraries restore that
// state on a new connection. The connection is therefore closed if such a command is refused because the node
//
//   - is loading (LoadingResponder closes it when loading ends),
//   - cannot confirm its users, unless the command needs no rights (runsWithStaleUsers), or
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

// runsWithStaleUsers reports whether the current command is served although the node cannot confirm the connection's user. A slow
// election can cause that. These commands reveal no data, and WATCH fails in its handler.
func (c *conn) runsWithStaleUsers(spec *command.Spec) bool {
	if c.user == nil || c.proxy != nil {
		return false
	}
	switch spec.Name {
	case "select", "readonly", "readwrite", "multi", "discard", "watch", "unwatch":
		return true
	case "client":
		return changesState(c.args) && !command.Is(c.args[1], "tracking")
	}
	return false
}

// closeIfLevelMayBeHigher follows a refusal for lack of agreed.TransactionsLevel, which may only be due to a lagging replica of group 0.
func (c *conn) closeIfLevelMayBeHigher() {
	if c.standalone && c.server.opts.Cluster != nil {
		level, known := c.server.opts.Cluster.FeatureLevel()
		c.closing = c.closing || !known || level >= agreed.TransactionsLevel
	}
}
