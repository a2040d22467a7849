package redisserver

import (
	"cmp"
	"math"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/tracking"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/redis/stream"
	"raftkv/kv/security/access"
	"raftkv/shard"
)

// A blocking command on keys of several slots of a divided cluster waits at the client's node, like any other, and a batch of such
// pops is a transaction. No lock is held while it waits, and an idle client causes no log entry and no work of the coordinator.

// remotePollInterval is how often a key is read if its group has no replica here that could mark its queue.
const remotePollInterval = 100 * time.Millisecond

// isRemote reports whether this node would not notice an element of the key.
func (w *waiter) isRemote(key string) bool {
	return w.across && w.conn.remoteGroup(shard.Slot([]byte(key))) != nil
}

// mayJoinTransaction reports whether the pop may share the transaction of an earlier waiter. A pop on one slot does so too: in a queue
// with both kinds of waiters, a batch would otherwise end at each change. But the transaction carries neither the fence of a
// connection nor an author, and redirects no client.
func (w *waiter) mayJoinTransaction() bool {
	c := w.conn
	return w.across || w.fenced && c.proxy == nil && w.author == nil && !c.divided(w.Slot) && c.node.Route(w.Slot).Leader
}

// batchConn returns a connection for the transactions of a queue's owner. It has all rights, because the owner checks those of
// each waiter, and it never uses its socket.
func (w *waiter) batchConn() *conn {
	c := newConn(w.conn.server, w.conn.endpoint, &proxyConn{client: clientAddr(w.conn.Remote.String())}, 0)
	c.setAuthenticatedUser(access.Default())
	c.turn.begin(time.Now())
	return c
}

// sendAcross commits a prefix of the batch as one transaction. If that definitely fails, any pop may be the cause, so the first
// runs alone. It returns the result of failGroups, or nil.
func (b *popBatch) sendAcross(later []*waiter) (unaffected []*waiter) {
	c := b.waiters[0].batchConn()
	sent, all := b.waiters, c.popTogether(b.waiters)
	if len(sent) > 1 && len(all.Elems) == 0 && !kv.ReplyError(all.Str).Uncertain() {
		sent, all = sent[:1], c.popTogether(sent[:1])
	}
	if routing.IsUndelivered(&all) {
		all = errGroupUnavailable.Reply()
	}
	if isUnavailable(&all) {
		return b.failGroups(c, slices.Concat(b.waiters, later), all)
	}
	for i, w := range sent {
		if i < len(all.Elems) {
			b.setResult(w, all.Elems[i])
		} else if all.Kind == kv.Error {
			w.unfenced = c.unfenced
			b.setResult(w, withoutExecAbort(all))
		}
	}
	return nil
}

// failGroups gives the error of the first waiter, one of whose groups is unavailable, to all that need the same groups. Each would
// otherwise hold up the queue for as long. It returns the waiters whose pops may still be sent in this round.
func (b *popBatch) failGroups(c *conn, waiters []*waiter, err kv.Reply) (unaffected []*waiter) {
	needed := c.groupsOf(waiters[0].Keys)
	affected := func(w *waiter) bool {
		groups := c.groupsOf(w.Keys)
		return !slices.ContainsFunc(needed, func(id uint32) bool { return !slices.Contains(groups, id) })
	}
	fail := func(w *waiter) (final bool) {
		w.txnFailed = true
		return b.setResult(w, err)
	}
	if fail(waiters[0]) { // the outage has lasted, so it also ends the waits for which there was no element
		for _, w := range b.round.ClaimAll() {
			if affected(w.Command.(*waiter)) {
				b.round.Finish(w, err)
			}
		}
		return nil
	}
	for _, w := range waiters[1:] {
		if affected(w) {
			fail(w)
		} else {
			unaffected = append(unaffected, w)
		}
	}
	return unaffected
}

func (c *conn) groupsOf(keys [][]byte) (ids []uint32) {
	for _, key := range keys {
		ids = append(ids, c.groupOf(key))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// popTogether returns an array with the replies of a prefix of the pops, or the result of a transaction that has failed.
func (c *conn) popTogether(waiters []*waiter) kv.Reply {
	t := &transaction{abandoned: func() bool { return slices.ContainsFunc(waiters, func(w *waiter) bool { return w.conn.left() }) }}
	for _, w := range waiters {
		t.queue = append(t.queue, &queued{Parsed: w.Parsed})
	}
	keys := t.allKeys()
	if c.inOneGroup(keys) && (len(waiters) == 1 || c.remoteGroup(shard.Slot(keys[0])) == nil) {
		if reader, ok := waiters[0].author.(*tracking.Reader); ok && len(waiters) == 1 { // a transaction has one author
			c.tracked = &trackingState{reader: reader}
		}
		return c.executeTransaction(t)
	}
	t.pipelined = true // it gets one attempt, and the coordinator ends it before its replies grow too large
	for i := range t.queue {
		t.parts = append(t.parts, &transaction{queue: t.queue[i : i+1]})
	}
	all := c.executeAcross(t, keys)
	for i, part := range all.Elems {
		switch {
		case len(part.Elems) > 0:
			all.Elems[i] = part.Elems[0]
			c.server.RecordReply(c.groupOf(keys[0]), true, &part, c.turn.start)
		case routing.IsUndelivered(&part) && i == 0:
			return part
		case routing.IsUndelivered(&part): // no later part has run
			return kv.ArrayReply(all.Elems[:i]...)
		}
	}
	return all
}

// wrongType is the count of a key that is neither missing nor of the waiter's type.
const wrongType = -1

// countAcross is a linearizable countElements for keys of any groups.
func (c *conn) countAcross(class blocking.WaitClass, keys [][]byte) ([]int64, kv.ReplyError) {
	var reads []command.Parsed
	for _, key := range keys {
		switch class.Kind {
		case store.Stream:
			reads = append(reads, command.Parse([][]byte{[]byte("XINFO"), []byte("GROUPS"), key}), lastEntryOf(key))
		case store.SortedSet:
			reads = append(reads, command.Parse([][]byte{[]byte("ZCARD"), key}))
		default:
			reads = append(reads, command.Parse([][]byte{[]byte("LLEN"), key}))
		}
	}
	all := c.executeTransaction(c.transactionOf(reads...))
	if len(all.Elems) != len(reads) {
		return nil, cmp.Or(kv.ReplyError(withoutExecAbort(all).Str), errGroupUnavailable)
	}
	counts := make([]int64, len(keys))
	for i := range counts {
		switch {
		case class.Kind == store.Stream:
			counts[i] = undeliveredOf(class.Group, &all.Elems[2*i], &all.Elems[2*i+1])
		case all.Elems[i].Kind == kv.Error:
			counts[i] = wrongType
		default:
			counts[i] = all.Elems[i].Int
		}
	}
	return counts, ""
}

// undeliveredOf is countElements for the replies to XINFO GROUPS and lastEntryOf. Only a count of 0 is exact.
func undeliveredOf(name string, groups, last *kv.Reply) int64 {
	for _, g := range groups.Elems {
		fields := make(map[string]kv.Reply)
		for i := 0; i+1 < len(g.Elems); i += 2 {
			fields[string(g.Elems[i].Str)] = g.Elems[i+1]
		}
		if string(fields["name"].Str) != name {
			continue
		}
		delivered, _ := stream.ParseID(fields["last-delivered-id"].Str, 0)
		if newest, _ := stream.ParseID(idOfLastEntry(last), 0); !delivered.Before(newest) {
			return 0
		}
		return max(fields["lag"].Int, 1)
	}
	return math.MaxInt64
}

func lastEntryOf(key []byte) command.Parsed {
	return command.Parse([][]byte{[]byte("XREVRANGE"), key, []byte("+"), []byte("-"), []byte("COUNT"), []byte("1")})
}

// idOfLastEntry returns the ID in the reply to lastEntryOf.
func idOfLastEntry(r *kv.Reply) []byte {
	if len(r.Elems) == 0 || len(r.Elems[0].Elems) == 0 {
		return []byte("0-0")
	}
	return r.Elems[0].Elems[0].Str
}

// tryStreamReadAcross makes one attempt of XREAD. The first one also reads the last entry of each stream, whose ID
// replaces "$" and "+" from then on.
func (c *conn) tryStreamReadAcross(b *blockedCommand) kv.Reply {
	commands, relative := []command.Parsed{b.Parsed}, hasRelativeID(b.Parsed)
	for i := 0; relative && i < len(b.Keys); i++ {
		commands = append(commands, lastEntryOf(b.Keys[i]))
	}
	t := c.transactionOf(commands...)
	all := c.executeTransaction(t)
	r := c.replyOf(t, all)
	if b.waited && r.Kind == kv.Error && kv.ReplyError(r.Str) == execute.ErrWrongType { // it may become a stream again
		return kv.Reply{Kind: kv.NilArray}
	}
	if r.Kind != kv.NilArray || !relative || len(all.Elems) != len(commands) {
		return r
	}
	next := slices.Clone(b.Args)
	ids := next[len(next)-len(b.Keys):]
	for i, last := range all.Elems[1:] {
		if id := string(ids[i]); id == "$" || id == "+" {
			ids[i] = idOfLastEntry(&last)
		}
	}
	b.foundNothing(next)
	return r
}
