package redisserver

import (
	"slices"
	"sync"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/redis/stream"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// This file has the reads of a waiting client. They find errors and decide whether it is blocked, but take no element.

// emptyStores serve to check the arguments of pops, which leave them empty. A new store costs more than the pop itself.
var emptyStores = sync.Pool{New: func() any { return store.New() }}

// checkBeforeWaiting returns the reply of a command that needs no queue, or nil.
func (c *conn) checkBeforeWaiting(w *waiter) *kv.Reply {
	switch {
	case w.ReadOnly:
		return nil
	case w.Kind != store.Stream:
		empty := emptyStores.Get().(*store.Store)
		r := execute.Run(&execute.Ctx{Store: empty}, w.Spec, w.Args)
		emptyStores.Put(empty)
		if r.Kind == kv.Error {
			return &r
		}
	case slices.ContainsFunc(w.Args[len(w.Args)-len(w.Keys):], readsHistory):
		if !c.confirmProxied() {
			return new(routing.ErrUndelivered.Reply())
		}
		return new(c.readHistory(w, w.Args))
	}
	if w.across { // the owner's transactions know nothing of this connection's earlier writes
		if err := c.fenceEarlierWrites(w.Keys); err != "" {
			return new(err.Reply())
		}
	}
	return nil
}

// readsHistory reports whether XREADGROUP with this ID returns at once, with pending entries or an error.
func readsHistory(id []byte) bool {
	parsed, _ := stream.ParseID(id, 0)
	return string(id) != ">" && parsed != stream.MaxID
}

// checkKeys returns a nil array if the command must go on waiting, and otherwise its reply.
func (c *conn) checkKeys(w *waiter, b *blockedCommand) kv.Reply {
	var r kv.Reply
	switch {
	case w.ReadOnly && w.across:
		r = c.tryStreamReadAcross(b)
	case w.ReadOnly:
		r = c.tryStreamRead(b)
	default:
		var at int
		at, r = c.findElements(w, !b.waited)
		if at >= 0 {
			w.WakeWhenEmpty(w.From[at])
			return r
		}
	}
	if r.Kind != kv.NilArray {
		return r
	}
	if c.proxy != nil && c.proxy.request.Resolve {
		return routing.ErrUndelivered.Reply()
	}
	b.waited = true
	w.Block()
	return r
}

// findElements returns the index of a source that seems to have elements, or -1, and an error or a nil array. If first is set, -1
// is linearizable, and a key of another type is an error.
func (c *conn) findElements(w *waiter, first bool) (int, kv.Reply) {
	nothing := kv.Reply{Kind: kv.NilArray}
	counts, err := c.countSources(w, false)
	if err == "" && first && !slices.ContainsFunc(counts, isPositive) {
		if r := c.registerConsumer(w); r.Kind == kv.Error {
			return -1, r
		}
		counts, err = c.countSources(w, true)
	}
	at := slices.IndexFunc(counts, isPositive)
	switch {
	case err != "":
		return -1, err.Reply()
	case at < 0 && first && slices.Contains(counts, wrongType):
		return -1, execute.ErrWrongType.Reply()
	}
	return at, nothing
}

func isPositive(n int64) bool { return n > 0 }

// countSources returns countElements or wrongType for each source, or the error or redirect of its slot.
func (c *conn) countSources(w *waiter, linearizable bool) (counts []int64, err kv.ReplyError) {
	if w.across && linearizable {
		counts, err = c.countAcross(w.WaitClass, w.Sources())
		if at := slices.IndexFunc(counts, isPositive); at >= 0 && !w.isRemote(w.From[at]) {
			// The leader may have answered for a lagging replica, in which the queue's owner would find nothing.
			err = c.viewSlot(shard.Slot(w.Keys[at]), w, true, func(*execute.Ctx) {})
		}
		return counts, err
	}
	counts = make([]int64, len(w.From))
	if w.across {
		for i, key := range w.From {
			if w.isRemote(key) {
				c.server.opts.Blocked.KeyWritten(key) // its owner polls from now on
			} else {
				counts[i] = supplyIn(c.replicaOf(key), w.WaitClass, key).Elements
			}
		}
		return counts, ""
	}
	return counts, c.viewSlot(w.Slot, w, linearizable, func(x *execute.Ctx) {
		for i, key := range w.Sources() {
			counts[i] = countElements(x, w.WaitClass, key)
			if it, found := x.Store.Get(key); found && it.Kind != w.Kind && counts[i] == 0 {
				counts[i] = wrongType
			}
		}
	})
}

// viewSlot runs fn on the state of the group that would execute the waiter's pop on slot.
func (c *conn) viewSlot(slot uint16, w *waiter, linearizable bool, fn func(*execute.Ctx)) kv.ReplyError {
	r := c.router.UntilServed(slot, func(g routing.Group) kv.Reply {
		err := tooEarly(g, w.Parsed, true)
		if err == "" && linearizable {
			failed := g.ReadIndex(c.server.ctx, group.Linearizable)
			c.server.resumption.Wait()
			if failed != nil {
				return routing.ErrorOf(failed).Reply()
			}
			err = routing.ViewSlotAfterReadIndex(c.server.ctx, g, slot, fn)
		} else if err == "" {
			g.ViewIgnoringLocks(func(st *store.Store) { fn(&execute.Ctx{Store: st}) })
		}
		if err != "" {
			return err.Reply()
		}
		return kv.Reply{}
	})
	return kv.ReplyError(r.Str)
}

// registerConsumer has the effect of an XREADGROUP that finds nothing: it creates the consumer, and resets its idle time. The command
// itself could take an entry out of turn, so this one asks for the pending entries after the greatest possible ID.
func (c *conn) registerConsumer(w *waiter) kv.Reply {
	if w.Kind != store.Stream {
		return kv.OK
	}
	last, _ := stream.MaxID.Previous() // MaxID itself means ">"
	ids := slices.Repeat([][]byte{last.Text()}, len(w.Keys))
	return c.readHistory(w, slices.Concat(w.Args[:len(w.Args)-len(ids)], ids))
}

// readHistory executes an XREADGROUP on the waiter's keys that does not block.
func (c *conn) readHistory(w *waiter, args [][]byte) kv.Reply {
	if w.across {
		return c.executeAlone(w.Spec.Parse(args))
	}
	if err := c.server.txns.WaitForLocks(w.Keys); err != "" {
		return err.Reply()
	}
	return c.router.UntilServed(w.Slot, func(g routing.Group) kv.Reply {
		if err := tooEarly(g, w.Parsed, true); err != "" {
			return err.Reply()
		}
		p := group.NewProposal()
		p.Author, p.Answered = w.author, c.answered
		defer c.server.resumption.Wait()
		return routing.WriteAs(g, p, w.Slot, resp.AppendCommand(nil, args...))
	})
}

// tryStreamRead makes one attempt of XREAD. Only the first attempt needs a read index: entries that appear later were
// added while the client waited, so returning them is linearizable.
func (c *conn) tryStreamRead(b *blockedCommand) kv.Reply {
	spec, slot, first := b.Spec, b.Slot, !b.waited
	return c.lookFrom(slot, func(g routing.Group) kv.Reply {
		if first {
			if err := g.ReadIndex(c.server.ctx, group.Linearizable); err != nil {
				return routing.ErrorOf(err).Reply()
			}
			c.server.resumption.Wait()
		}
		next := b.Args
		r := c.viewWithCredit(c.server.ctx, g, slot, func(x *execute.Ctx) kv.Reply {
			r := execute.Run(x, spec, b.Args)
			next = x.ResolveStreamIDs(b.Args)
			return r
		})
		if !first && r.Kind == kv.Error && kv.ReplyError(r.Str) == execute.ErrWrongType { // it may become a stream again
			r = kv.Reply{Kind: kv.NilArray}
		}
		if r.Kind == kv.NilArray {
			b.foundNothing(next)
		} else {
			routing.CountRead(g, slot, &r)
		}
		return r
	})
}
