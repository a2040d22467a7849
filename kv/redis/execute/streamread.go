package execute

import (
	"slices"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/stream"
	"raftkv/shard/agreed"
)

// XREAD and XREADGROUP never block here: they return the available entries or nil. The front end does the blocking
// (kv/frontend/blocking).

// streamRead is the read of one stream in such a command.
type streamRead struct {
	streamHandle
	after   stream.ID
	group   stream.Group
	history bool // the consumer asks for its pending entries
}

// parseStreamReads validates the whole command without changing anything.
func (c *Ctx) parseStreamReads(a [][]byte) (o command.StreamRead, out []streamRead, err kv.ReplyError) {
	o, err = command.ParseStreamRead(a)
	out = make([]streamRead, len(o.Keys))
	for i := 0; i < len(out) && err == ""; i++ {
		if out[i].streamHandle, err = c.stream(o.Keys[i]); err == "" {
			err = out[i].resolveStart(&o, o.IDs[i])
		}
	}
	if err == "" {
		err = checkName(o.Consumer)
	}
	return o, out, err
}

// resolveStart determines the ID after which to read.
func (r *streamRead) resolveStart(o *command.StreamRead, id []byte) (err kv.ReplyError) {
	if o.Grouped {
		found := false
		if r.group, found = r.Group(o.Group); !found {
			return errNoStreamOrGroup(r.key, o.Group) + " in XREADGROUP with GROUP option"
		}
	}
	switch word := string(id); {
	case o.Grouped && word == ">":
		r.after = r.group.Last
	case o.Grouped && (word == "$" || word == "+"):
		return kv.ReplyError("ERR The " + word + " ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by " +
			"specifying a proper ID, or use the > ID to get new messages. The " + word + " ID would just return an empty result set.")
	case word == ">":
		return "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."
	case word == "+" && r.Len() > 0:
		r.after, _ = r.At(r.Len() - 1).ID.Previous()
	case word == "$" || word == "+":
		r.after = r.Last
	default:
		if r.after, err = parseID(id); o.Grouped && r.after == stream.MaxID { // Redis takes it for >
			r.after = r.group.Last
		} else {
			r.history = o.Grouped
		}
	}
	return err
}

// newEntries returns the positions [from, to) of the entries after the start ID, limited to most unless that is 0.
func (r *streamRead) newEntries(most int64) (from, to int) {
	from, to = r.CountUpTo(r.after), r.Len()
	if most > 0 && most < int64(to-from) {
		to = from + int(most)
	}
	return from, to
}

// mayDeliver accounts for all that XREADGROUP delivers, before it changes the first stream. A stream may be named
// several times. Each later mention then counts as the most that it could deliver: the whole stream.
func (c *Ctx) mayDeliver(o *command.StreamRead, all []streamRead) bool {
	if c.legacy {
		return true
	}
	d := delivery{ctx: c, group: o.Group, consumer: o.Consumer}
	named := make(map[string]bool, len(all))
	for _, r := range all {
		d.size += 2*agreed.ElementSize + len(r.key)
		switch {
		case named[string(r.key)]:
			r.Each(0, r.Len(), func(e stream.Entry) bool { return d.add(e, !o.NoAck) })
		case r.history:
			who, _ := r.Consumer(o.Group, o.Consumer)
			r.eachPending(who, o.Count, func(p stream.Pending) bool {
				e, _ := r.Get(p.ID)
				return d.add(e, false)
			})
		default:
			from, to := r.newEntries(o.Count)
			r.Each(from, to, func(e stream.Entry) bool { return d.add(e, !o.NoAck) })
		}
		if named[string(r.key)] = true; c.Refusal != "" {
			return false
		}
	}
	return true
}

// delivery accounts for entries that a consumer is about to get.
type delivery struct {
	ctx             *Ctx
	group, consumer []byte
	size            int // of the reply, as ReplySize counts
}

// pendingSize returns the stored size of a pending entry: two tree entries, each with both names.
func pendingSize(group, consumer []byte) int { return 2 * (len(group) + len(consumer) + 32) }

// add accounts for an entry in the reply, which may become pending.
func (d *delivery) add(e stream.Entry, pending bool) bool {
	const idText = 41
	elements := entryElements + e.Len()
	d.size += elements*agreed.ElementSize + idText + e.Size()
	return d.ctx.reserve(elements) && d.ctx.fitsSession(d.size) && (!pending || d.ctx.charge(pendingSize(d.group, d.consumer)))
}

func xRead(c *Ctx, a [][]byte) kv.Reply {
	o, all, err := c.parseStreamReads(a)
	if err != "" {
		return err.Reply()
	}
	out := kv.Reply{Kind: kv.NilArray}
	if o.Grouped && !c.mayDeliver(&o, all) {
		return out
	}
	for i, r := range all {
		var found []kv.Reply
		if o.Grouped {
			r.streamHandle, _ = c.stream(r.key) // it may have been named before
			_ = r.resolveStart(&o, o.IDs[i])
			found = r.deliver(&o, c.Store.Clock())
		} else {
			found = each(r.between(r.newEntries(o.Count)), entryReply)
		}
		if len(found) > 0 || r.history {
			out.Kind, out.Elems = kv.Keyed, append(out.Elems, nameOf(r.key), kv.ArrayReply(found...))
		}
	}
	return out
}

// deliver delivers new entries to a consumer, or redelivers its unacknowledged ones.
func (r *streamRead) deliver(o *command.StreamRead, now int64) (out []kv.Reply) {
	who, _ := r.Consumer(o.Group, o.Consumer)
	who.Seen = now
	if r.history {
		out = r.redeliver(who, o.Count)
	} else if news := r.Entries(r.newEntries(o.Count)); len(news) > 0 {
		r.Advance(&r.group, news)
		r.Put(r.group)
		if out = each(news, entryReply); !o.NoAck {
			for _, e := range news {
				r.Deliver(stream.Pending{Group: who.Group, Consumer: who.Name, ID: e.ID, Time: r.ctx.deliveryTime(), Count: 1})
			}
			who.Active = now
		}
	}
	r.Put(who)
	r.save()
	return out
}

// eachPending calls fn for a consumer's pending entries after the start ID until it returns false, limited to most
// unless that is 0.
func (r *streamRead) eachPending(who stream.Consumer, most int64, fn func(stream.Pending) bool) {
	from, _ := r.after.Next()
	seen := int64(0)
	r.EachOwned(who, from, func(p stream.Pending) bool {
		seen++
		return fn(p) && seen != most
	})
}

func (r *streamRead) redeliver(who stream.Consumer, most int64) (out []kv.Reply) {
	var pending []stream.Pending
	r.eachPending(who, most, func(p stream.Pending) bool {
		pending = append(pending, p)
		return true
	})
	return each(pending, func(p stream.Pending) kv.Reply {
		e, found := r.Get(p.ID)
		if !found {
			return kv.ArrayReply(idReply(p.ID), kv.Reply{Kind: kv.NilArray})
		}
		p.Time, p.Count = r.ctx.deliveryTime(), p.Count+1
		r.Put(p)
		return entryReply(e)
	})
}

// ResolveStreamIDs replaces "$" and "+" in XREAD by concrete IDs, so that a later retry has the same meaning.
func (c *Ctx) ResolveStreamIDs(a [][]byte) [][]byte {
	a = slices.Clone(a)
	if o, all, err := c.parseStreamReads(a); err == "" {
		for i, r := range all {
			o.IDs[i] = r.after.Text()
		}
	}
	return a
}

// Undelivered returns the number of entries that a consumer group has yet to get, if the group exists.
func (c *Ctx) Undelivered(key, group []byte) (entries int, found bool) {
	s, err := c.stream(key)
	if err != "" {
		return 0, false
	}
	g, found := s.Group(group)
	return s.Len() - s.CountUpTo(g.Last), found
}
