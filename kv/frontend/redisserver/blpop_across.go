package redisserver

import (
	"bytes"
	"context"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/shard"
)

// A blocking command on keys of several slots of a divided cluster waits at the client's node, like any other, and each
// attempt is a transaction. No lock is held while it waits. A read precedes an attempt that is likely to find nothing, so an
// idle client causes no log entry and no work of the coordinator.

// remotePollInterval is how often such a command reads its keys if a group has no replica here that could wake it.
const remotePollInterval = 100 * time.Millisecond

// needsPolling reports whether this node would not notice an element for one of the command's keys.
func (c *conn) needsPolling(b *blockedCommand) bool {
	return c.divided(b.Slot) && slices.ContainsFunc(b.Sources(), func(key []byte) bool { return c.remoteGroup(shard.Slot(key)) != nil })
}

// tryAcross makes one attempt of a blocking command.
func (c *conn) tryAcross(w *blocking.Waiter, b *blockedCommand) kv.Reply {
	if w.ReadOnly {
		return c.tryStreamReadAcross(b)
	}
	key, count, position := c.firstAvailable(w, b)
	ctx, cancel := context.WithTimeout(c.server.ctx, yieldTimeout)
	defer cancel()
	for count > 0 && b.waited && w.WaitForEarlier(ctx, position) { // new clients share a transaction, instead of taking turns
		key, count, position = c.firstAvailable(w, b)
	}
	if count == 0 && b.waited && !c.needsPolling(b) {
		return kv.Reply{Kind: kv.NilArray}
	}
	if count == 0 {
		if may, r := c.mayFindElements(w.Kind, b); !may {
			return r
		}
	}
	if c.closing = c.closing || c.left(); c.closing {
		return kv.Reply{Kind: kv.NilArray}
	}
	t := c.transactionOf(b.Parsed)
	t.abandoned = c.left
	r := c.replyOf(t, c.executeTransaction(t))
	if count > 0 {
		w.WakeNext(key, count, position)
	}
	if r.Kind == kv.Error && b.waited && w.Kind != store.Stream && count == 0 && kv.ReplyError(r.Str) == execute.ErrWrongType {
		return kv.Reply{Kind: kv.NilArray} // a key of another type does not end the wait
	}
	return r
}

// mayFindElements reads the keys of a pop, and reports whether an attempt may have an effect or find a wrong type. If not,
// it also returns the attempt's reply.
func (c *conn) mayFindElements(kind store.Kind, b *blockedCommand) (bool, kv.Reply) {
	var reads []command.Parsed
	for _, key := range b.Sources() {
		if kind == store.Stream {
			reads = append(reads, command.Parse([][]byte{[]byte("XINFO"), []byte("GROUPS"), key}), lastEntryOf(key))
		} else {
			reads = append(reads, command.Parse([][]byte{[]byte("TYPE"), key}))
		}
	}
	all := c.executeTransaction(c.transactionOf(reads...))
	if all.Kind != kv.Array {
		return false, withoutExecAbort(all)
	}
	if kind == store.Stream { // the first attempt registers the consumer in its group
		before := b.streams
		b.streams = resp.AppendReply(nil, &all, 2)
		return !b.waited || !bytes.Equal(before, b.streams), kv.Reply{Kind: kv.NilArray}
	}
	wanted := map[store.Kind]string{store.List: "list", store.SortedSet: "zset"}[kind]
	if slices.ContainsFunc(all.Elems, func(r kv.Reply) bool { return string(r.Str) == wanted || !b.waited && string(r.Str) != "none" }) {
		return true, kv.Reply{}
	}
	if b.waited {
		return false, kv.Reply{Kind: kv.NilArray}
	}
	return false, execute.WithoutKeys(b.Spec, b.Args) // it reports bad arguments
}

func lastEntryOf(key []byte) command.Parsed {
	return command.Parse([][]byte{[]byte("XREVRANGE"), key, []byte("+"), []byte("-"), []byte("COUNT"), []byte("1")})
}

// firstAvailable returns the first key for which a local replica has elements, and how many commands they could serve.
func (c *conn) firstAvailable(w *blocking.Waiter, b *blockedCommand) (key []byte, count int, position blocking.Position) {
	for i, key := range b.Sources() {
		g := c.node.Route(shard.Slot(key)).Group
		if g == nil {
			continue
		}
		g.View(func(st *store.Store) {
			if x := (&execute.Ctx{Store: st}); w.Kind == store.Stream {
				_, count = x.Undelivered(command.OneStream(b.Parsed, i))
			} else {
				count = x.Len(key, w.Kind)
			}
			if count > 0 {
				position = w.Position(key)
			}
		})
		if count > 0 {
			return key, count, position
		}
	}
	return nil, 0, position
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
		if id := string(ids[i]); id != "$" && id != "+" {
			continue
		}
		if ids[i] = []byte("0-0"); len(last.Elems) > 0 && len(last.Elems[0].Elems) > 0 {
			ids[i] = last.Elems[0].Elems[0].Str
		}
	}
	b.foundNothing(next)
	return r
}
