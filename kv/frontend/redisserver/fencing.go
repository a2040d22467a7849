package redisserver

import (
	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/shard"
)

// Invariant: a write that has ended with UNCERTAIN takes effect before its connection's next write to the same group, or never.
//
// A write that goes into a group's log needs nothing for that, because its request fences off the earlier ones (package forward).
// This file covers the others:
//
//   - A script or transaction may propose nothing, or take the path of the coordinator. So it first sends a fence to its groups.
//   - After UNCERTAIN from the coordinator, any write first sends a fence there.
//
// If a fence fails, that write is refused. Closing the connection would make libraries send the uncertain write again.

const errUnfenced kv.ReplyError = "CLUSTERDOWN an earlier write of this connection is uncertain, and group 0 is unavailable;" +
	" nothing was done, try again"

// fenceCoordinator must precede each write of the connection.
func (c *conn) fenceCoordinator() kv.ReplyError {
	if !c.unfenced {
		return ""
	}
	r := c.untilDelivered(func() kv.Reply {
		if c.isCoordinator() { // it has applied the decisions of all earlier terms
			return kv.OK
		}
		return c.execRemote(c.server.opts.Cluster.Remote(shard.Controller), new(transaction))
	})
	if r.Kind == kv.Error {
		c.turn.sequence.gaveUp = c.turn.pending() // a pipeline may have thousands of writes
		return errUnfenced
	}
	c.unfenced = false
	return ""
}

// fenceEarlierWrites must precede a script or transaction that may write. One without keys may use all groups.
func (c *conn) fenceEarlierWrites(keys [][]byte) kv.ReplyError {
	if err := c.fenceCoordinator(); err != "" || c.fenced == nil || c.server.opts.Cluster == nil {
		return err
	}
	slots := make([]uint16, len(keys))
	for i, key := range keys {
		slots[i] = shard.Slot(key)
	}
	if len(keys) == 0 {
		for _, part := range c.node.Covered(0) {
			slots = append(slots, part.Slots[0].From())
		}
	}
	for _, slot := range slots {
		id := c.server.opts.Cluster.Owner(slot)
		if c.fenced[id] {
			continue
		}
		r := c.localOrRemote(slot, func() kv.Reply { // an empty transaction is the fence
			empty := command.AppendExec(nil, nil, nil)
			return c.router.UntilServed(slot, func(g routing.Group) kv.Reply { return routing.Propose(g, nil, 0, empty) })
		}, func(to routing.RemoteGroup) kv.Reply { return c.execRemote(to, new(transaction)) })
		if r.Kind == kv.Error {
			return kv.ReplyError(makeDefinite(r, kv.ErrNoLeader).Str)
		}
		c.fenced[id] = true
	}
	return ""
}
