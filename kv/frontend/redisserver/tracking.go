package redisserver

import (
	"slices"
	"sync/atomic"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/tracking"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/resp"
	"raftkv/shard"
)

// The server registers a tracking client before its command reads the key. If the key changes between the read and the reply, the server
// repeats the invalidation after the reply.

// trackingState is a connection's state for client-side caching (CLIENT TRACKING). Invariant: an invalidation arrives
// after the reply with the old value, and before any reply that may have the new one.
type trackingState struct {
	conn    *conn
	reader  *tracking.Reader
	request tracking.Request
	caching bool // CLIENT CACHING applies to the next command
	broken  atomic.Bool
}

var _ tracking.Client = (*trackingState)(nil)

// Changed implements tracking.Client.
func (t *trackingState) Changed(keys ...string) {
	names := make([]kv.Reply, len(keys))
	for i, key := range keys {
		names[i] = kv.BulkString(database.Name(key))
	}
	t.sendInvalidation(kv.ArrayReply(names...))
}

// Forget implements tracking.Client.
func (t *trackingState) Forget() { t.sendInvalidation(kv.Reply{}) }

// Invalidations go to the channel invalidations in RESP2, and are pushes named invalidate in RESP3.
const (
	invalidations = "__redis__:invalidate"
	invalidate    = "invalidate"
)

// sendInvalidation sends an invalidation to the client, or to its REDIRECT target.
func (t *trackingState) sendInvalidation(what kv.Reply) {
	to := t.conn
	if t.request.Redirect != 0 {
		if to = t.conn.server.client(t.request.Redirect); to == nil {
			if !t.broken.Swap(true) && t.conn.Protocol() == 3 {
				t.conn.pushReply(kv.Reply{Kind: kv.Push, Elems: []kv.Reply{kv.BulkString("tracking-redir-broken"), kv.IntReply(int64(t.request.Redirect))}})
			}
			return
		}
	}
	switch {
	case to.Protocol() == 3:
		to.pushReply(kv.Reply{Kind: kv.Push, Elems: []kv.Reply{kv.BulkString(invalidate), what}})
	case to != t.conn && to.PublishedState().Subscriptions.Any(): // the hub may be busy, and the state is locked
		to.pushReply(kv.Reply{Kind: kv.Push, Elems: []kv.Reply{kv.BulkString("message"), kv.BulkString(invalidations), what}})
	}
}

func (c *conn) pushReply(r kv.Reply) {
	c.Push(&budget.Message{Bytes: resp.AppendReply(nil, &r, c.Protocol())})
}

// client returns a connection by its number, or nil.
func (s *Server) client(id uint64) *conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.conns[id]
}

// cachesNext reports whether the client caches the result of the next command.
func (t *trackingState) cachesNext() bool {
	switch {
	case t.request.OptIn:
		return t.caching
	case t.request.OptOut:
		return !t.caching
	}
	return true
}

// resetCaching ends the effect of CLIENT CACHING after any command but CLIENT, outside MULTI.
func (t *trackingState) resetCaching(c *conn) {
	if t.caching && !c.multi.active && !command.Is(c.args[0], "client") {
		t.caching = false
	}
}

// trackReads registers the client for the keys that a command is about to read, if it caches them, and returns them.
func (c *conn) trackReads(cmd command.Parsed) (keys [][]byte) {
	t := c.tracked
	if t == nil {
		return nil
	}
	note := func(cmd command.Parsed, keeps bool) {
		if keeps && (cmd.Spec.Reads() || cmd.Spec.Scripts()) {
			keys = append(keys, cmd.Keys...)
		}
	}
	if cmd.Spec.Name != "exec" {
		note(cmd, t.cachesNext())
	} else {
		keeps := t.cachesNext()
		for _, q := range c.multi.queue {
			if q.Spec.Name == "client" && command.Is(q.Args[1], "caching") {
				keeps = t.request.OptIn // it applies to the rest of the transaction
			}
			note(q.Parsed, keeps)
		}
	}
	if len(keys) > 0 {
		c.tracked.reader.WillRead(keys)
	}
	return keys
}

// invalidateStale is called after a reply. It repeats the invalidation of keys that have changed since trackReads;
// otherwise the client would cache the old value.
func (c *conn) invalidateStale(keys [][]byte) {
	if len(keys) == 0 || c.tracked == nil {
		return
	}
	if !c.inLoop() {
		c.holdPushes() // until the reply has gone
	}
	stale := c.tracked.reader.Stale(keys)
	follows := func(key []byte) bool {
		route := c.node.Route(shard.Slot(key))
		return !route.Leader || !route.Group.Serving()
	}
	if !c.readonly && slices.ContainsFunc(keys, follows) {
		// A follower learns of a change later than the leader's clients do, so its replies must not be cached.
		stale = keys
	}
	for _, key := range stale {
		what := kv.ArrayReply(kv.BulkReply(database.Name(key)))
		if c.tracked.request.Redirect != 0 || c.protocol != 3 {
			c.tracked.sendInvalidation(what)
			continue
		}
		c.out = resp.AppendReply(c.out, &kv.Reply{Kind: kv.Push, Elems: []kv.Reply{kv.BulkString(invalidate), what}}, c.protocol)
	}
}

// author identifies the client in its proposals if it has asked for NOLOOP, and is nil otherwise.
func (c *conn) author() any {
	if c.tracked == nil || !c.tracked.reader.NoLoop {
		return nil
	}
	return c.tracked.reader
}

// untrack ends CLIENT TRACKING.
func (c *conn) untrack() {
	if c.tracked != nil {
		c.tracked.reader.End()
		c.tracked = nil
	}
}

func trackClient(c *conn, a [][]byte) kv.Reply {
	on := command.Is(a[2], "on")
	if !on && !command.Is(a[2], "off") {
		return command.ErrSyntax.Reply()
	}
	request, err := tracking.ParseRequest(a[3:], func(id uint64) bool { return c.server.client(id) != nil })
	if err == "" && on {
		var before *tracking.Request
		if c.tracked != nil {
			before = &c.tracked.request
		}
		err = request.Check(c.user, before)
	}
	switch {
	case err != "":
		return err.Reply()
	case !on:
		c.untrack()
		return kv.OK
	}
	if prepare := c.server.opts.PrepareBroadcast; request.Broadcast && prepare != nil {
		prepare(c.server.ctx)
	}
	t := &trackingState{conn: c, request: request}
	if c.tracked == nil {
		t.reader = c.server.opts.Tracking.Begin(t, request.Options)
	} else {
		t.reader = c.tracked.reader
		t.reader.Change(t, request.Options)
	}
	c.tracked = t
	return kv.OK
}

func caching(c *conn, a [][]byte) kv.Reply {
	t := c.tracked
	switch yes := command.Is(a[2], "yes"); {
	case t == nil:
		return kv.ErrorReply("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	case !yes && !command.Is(a[2], "no"):
		return command.ErrSyntax.Reply()
	case yes && !t.request.OptIn:
		return kv.ErrorReply("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	case !yes && !t.request.OptOut:
		return kv.ErrorReply("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
	}
	t.caching = true
	return kv.OK
}

// redirects returns the client ID of the REDIRECT target: 0 if there is none, -1 if tracking is off.
func (c *conn) redirects() int64 {
	if c.tracked == nil {
		return -1
	}
	return int64(c.tracked.request.Redirect)
}

func trackingInfo(c *conn) kv.Reply {
	flags, prefixes := kv.Reply{Kind: kv.Set}, kv.ArrayReply()
	note := func(set bool, name string) {
		if set {
			flags.Elems = append(flags.Elems, kv.BulkString(name))
		}
	}
	t := c.tracked
	note(t == nil, "off")
	if t != nil {
		note(true, "on")
		note(t.reader.Broadcast, "bcast")
		note(t.request.OptIn, "optin")
		note(t.request.OptIn && t.caching, "caching-yes")
		note(t.request.OptOut, "optout")
		note(t.request.OptOut && t.caching, "caching-no")
		note(t.reader.NoLoop, "noloop")
		note(t.broken.Load(), "broken_redirect")
		for _, p := range t.reader.Prefixes {
			prefixes.Elems = append(prefixes.Elems, kv.BulkString(p))
		}
	}
	return kv.Reply{Kind: kv.Map, Elems: []kv.Reply{
		kv.BulkString("flags"), flags,
		kv.BulkString("redirect"), kv.IntReply(c.redirects()),
		kv.BulkString("prefixes"), prefixes,
	}}
}

// takeInvalidations moves pending pushes of a tracking client ahead of the next replies.
func (c *conn) takeInvalidations() {
	if c.tracked != nil && !c.holding {
		c.putPushes()
	}
}
