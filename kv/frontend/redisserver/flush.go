package redisserver

import (
	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/shard/agreed"
)

// flush serves FLUSHALL and FLUSHDB.
func flush(c *conn, args [][]byte) kv.Reply {
	if c.node.Topology().SelfIsReplica() {
		return kv.ErrReadOnly.Reply()
	}
	if !txn.IsValidFlush(args) {
		return command.ErrSyntax.Reply()
	}
	if err := c.fenceCoordinator(); err != "" {
		return err.Reply()
	}
	switch cmd, undivided := command.Parse(args), c.node.Undivided(); {
	case c.server.hasLevel(agreed.AtomicFlushLevel):
		return c.flushAtomically(cmd)
	case cmd.Spec.Name == "flushdb" && (undivided || c.server.hasTransactions()):
		return c.keys.FlushDatabase(c.db)
	case !undivided && c.spansGroups():
		t := c.transactionOf(cmd)
		return c.replyOf(t, c.executeAcross(t, nil))
	}
	return c.keys.Flush(args)
}

func (c *conn) flushAtomically(cmd command.Parsed) kv.Reply {
	undelivered := false
	r := c.keys.FlushAtomically(cmd.Args[0], c.db, func(f database.Flush) kv.Reply {
		r := c.flushAcross(cmd, f)
		undelivered = routing.IsUndelivered(&r)
		if undelivered { // the caller retries this error, with the groups that it covers then
			return kv.ErrNoLeader.Reply()
		}
		return r
	})
	if undelivered && routing.Retryable(&r) {
		return errGroupUnavailable.Reply()
	}
	return r
}

// flushAcross makes one attempt to commit a flush of several groups.
func (c *conn) flushAcross(cmd command.Parsed, f database.Flush) kv.Reply {
	t := c.transactionOf(cmd)
	t.flush = &f
	if err := c.fenceEarlierWrites(nil); err != "" {
		return err.Reply()
	}
	return c.replyOf(t, c.coordinate(t, nil))
}
