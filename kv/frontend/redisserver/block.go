package redisserver

import (
	"context"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
)

// lookAfter is how often a client that waits is looked after: it may have gone, or lost its rights.
const lookAfter = 3 * time.Second

// blocked is what a client has while it waits for an element.
type blocked struct {
	unblocked chan kv.Reply // by CLIENT UNBLOCK: the client takes it, unless it has got an element
	over      chan struct{} // closes when it does not wait any more
	stirred   chan struct{} // has a value when something has come on its connection, or is to be sent there
}

// stir has whoever waits look at the connection; nil: nobody does.
func (b *blocked) stir() {
	if b == nil {
		return
	}
	select {
	case b.stirred <- struct{}{}:
	default:
	}
}

// block serves BLPOP, XREADGROUP and their kin: the command takes an element through the log, or finds none; then the client waits
// for its turn, and the same command comes again. False: see inline.
func (c *conn) block(spec *command.Spec, args [][]byte, raw []byte) bool {
	if c.inline {
		return false
	}
	c.turn.settle()
	patience, err := command.Patience(spec, args)
	if err != "" {
		return c.refuse(spec, err)
	}
	slot, err := c.server.admit(spec, args)
	if err != "" {
		return c.refuse(spec, err)
	}
	if c.flush() != nil {
		return true
	}
	start := time.Now()
	r := c.waitFor(spec, slot, args, raw, patience)
	c.server.Stats.Count(spec, stats.OutcomeOf(&r), time.Since(start))
	c.reply(r)
	return true
}

// waitFor executes the command once there is something for it, or answers that time is over.
func (c *conn) waitFor(spec *command.Spec, slot uint16, args [][]byte, raw []byte, patience time.Duration) kv.Reply {
	changed := c.node.Changed() // another node may lead: who knows clusters is sent there
	sources := spec.Sources(args)
	w := c.server.opts.Blocked.Join(wantOf(spec, args), sources, spec.AppendKeys(nil, args)[len(sources):]...)
	defer w.Leave()
	self := &blocked{unblocked: make(chan kv.Reply), over: make(chan struct{}), stirred: make(chan struct{}, 1)}
	c.blocked.Store(self)
	c.show()
	defer func() {
		close(self.over)
		c.blocked.Store(nil)
		c.show()
	}()
	var over <-chan time.Time
	if patience > 0 {
		timer := time.NewTimer(patience)
		defer timer.Stop()
		over = timer.C
	}
	look := time.NewTicker(lookAfter)
	defer look.Stop()
	for first, due, last := true, false, false; ; {
		if c.loop.pushed() {
			c.out = append(c.out, c.takePushes()...)
		}
		if c.flush() != nil || c.left() {
			c.closing = true
			return kv.Reply{Kind: kv.NilArray}
		}
		if err := c.mayStill(spec, args); err != "" {
			return err.Reply()
		}
		held := c.server.pause.Held(spec)
		if due && held == nil {
			var r kv.Reply
			if w.Reads {
				r, args = c.readOn(spec, slot, args, first)
			} else {
				r = c.take(w, spec, slot, args, raw, first)
			}
			if r.Kind != kv.NilArray && r.Kind != kv.Nil {
				return r
			}
			first, due = false, false
			if !last {
				w.Again()
			}
		}
		if last {
			return kv.Reply{Kind: kv.NilArray}
		}
		select {
		case <-w.Turn():
			due = true
		case <-over: // it may not have had its turn yet
			due, last = true, true
		case <-changed:
			changed = c.node.Changed()
			w.Look()
		case r := <-self.unblocked:
			return r
		case <-held:
		case <-self.stirred:
		case <-look.C:
		case <-c.server.ctx.Done():
			return kv.ErrClosing.Reply()
		}
	}
}

// wantOf returns what a command waits for.
func wantOf(spec *command.Spec, args [][]byte) blocking.Want {
	switch {
	case spec.ReadsStreams():
		read, _ := command.ParseStreamRead(args)
		return blocking.Want{Kind: store.Stream, Group: string(read.Group), Reads: !read.Grouped}
	case spec.Group == "sorted-set":
		return blocking.Want{Kind: store.SortedSet}
	}
	return blocking.Want{Kind: store.List}
}

// mayStill returns why the user may not run a command any more that has waited, or "".
func (c *conn) mayStill(spec *command.Spec, args [][]byte) kv.ReplyError {
	if err := c.stillIn(); err != "" {
		return err
	}
	return c.denied(spec, args)
}

// readOn executes XREAD, and returns it as it is to be executed again. Only the first time needs a read index: what the
// state has later has come while the client waited.
func (c *conn) readOn(spec *command.Spec, slot uint16, args [][]byte, first bool) (r kv.Reply, again [][]byte) {
	again = args
	r = c.router.UntilServed(slot, func(g routing.Group) kv.Reply {
		if first {
			if err := g.ReadIndex(c.server.ctx, group.Linearizable); err != nil {
				return routing.ErrorOf(err).Reply()
			}
		}
		r := kv.ErrUnserved.Reply()
		g.View(func(st *store.Store) {
			if x := (&execute.Ctx{Store: st}); g.Serves(slot) {
				r, again = execute.Run(x, spec, args), x.FromNow(args)
			}
		})
		if !first && r.Kind == kv.Error && kv.ReplyError(r.Str) == execute.ErrWrongType { // it may become a stream again
			r = kv.Reply{Kind: kv.NilArray}
		}
		if r.Kind != kv.NilArray {
			routing.CountRead(g, slot, &r)
		}
		return r
	})
	return r, again
}

// offer is what the state has for a command that takes something.
type offer struct {
	from   []byte   // the key
	enough int      // for so many such commands
	due    bool     // the command is to be executed, if only to be refused
	reply  kv.Reply // if it is not
}

// offerTo looks at the state. The first time any value counts, so that one of a wrong type is refused, and wrong
// arguments are.
func offerTo(st *store.Store, kind store.Kind, spec *command.Spec, args [][]byte, first bool) offer {
	x, o := &execute.Ctx{Store: st}, offer{reply: kv.Reply{Kind: kv.NilArray}}
	if kind == store.Stream {
		o.from, o.enough = x.Undelivered(args)
		o.due = o.enough > 0 || first // its group hears of the consumer
		return o
	}
	for _, o.from = range spec.Sources(args) {
		o.enough = x.Len(o.from, kind)
		_, there := st.Get(o.from)
		if o.due = o.due || o.enough > 0 || there && first; o.enough > 0 {
			return o
		}
	}
	if first && !o.due { // it changes nothing
		o.reply = execute.Run(x, spec, args)
	}
	return o
}

// take executes the command if there is something that it could take.
func (c *conn) take(w *blocking.Waiter, spec *command.Spec, slot uint16, args [][]byte, raw []byte, first bool) kv.Reply {
	if err := c.server.pads.Pass(spec.AppendKeys(nil, args)); err != "" {
		return err.Reply()
	}
	ctx, cancel := context.WithTimeout(c.server.ctx, yieldFor)
	defer cancel()
	return c.router.UntilServed(slot, func(g routing.Group) kv.Reply {
		if err := tooEarly(g, spec, args, true); err != "" {
			return err.Reply()
		}
		var o offer
		look := func(st *store.Store) { o = offerTo(st, w.Kind, spec, args, first) }
		if g.View(look); first && !o.due { // the state here may lack what was there before the command
			if err := g.ReadIndex(c.server.ctx, group.Linearizable); err != nil {
				return routing.ErrorOf(err).Reply()
			}
			g.View(look)
		}
		for o.due && w.Follow(ctx) { // behind the look: what that has found has called those before
			g.View(look)
		}
		if !o.due {
			return o.reply
		}
		p := group.NewProposal()
		p.Author = c.author()
		p.Add(raw)
		g.Propose(p)
		w.Sees(o.from, o.enough) // others take theirs behind this one
		p.Wait()
		r := p.Replies[0]
		routing.CountWrite(g, slot, len(raw), &r)
		return r
	})
}

// yieldFor bounds how long a command lets woken clients go first: they may be paused, or slow to take their replies.
const yieldFor = 250 * time.Millisecond

// yield lets clients that have waited take what has come for them, before a command looks at their keys or takes from
// them. Commands that add need not wait, nor do those of streams, which go by groups. False: see inline.
func (c *conn) yield(spec *command.Spec, args [][]byte) bool {
	waiting := c.server.opts.Blocked
	if !waiting.Owes() || spec.DenyOOM() || spec.Group == "stream" {
		return true
	}
	keys := spec.AppendKeys(nil, args)
	if !waiting.Owed(keys) {
		return true
	}
	if c.inline {
		return false
	}
	c.turn.settle()
	ctx, cancel := context.WithTimeout(c.server.ctx, yieldFor)
	defer cancel()
	waiting.Yield(ctx, keys)
	return true
}

// unblock ends the waiting of a client.
func (s *Server) unblock(a [][]byte, id int64) kv.Reply {
	r := kv.Reply{Kind: kv.NilArray}
	if len(a) == 4 && command.Is(a[3], "error") {
		r = kv.ErrorReply("UNBLOCKED client unblocked via CLIENT UNBLOCK")
	}
	if c := s.client(uint64(id)); c != nil {
		if b := c.blocked.Load(); b != nil {
			select {
			case b.unblocked <- r:
				return kv.IntReply(1)
			case <-b.over:
			}
		}
	}
	return kv.IntReply(0)
}
