package redisserver

import (
	"bytes"
	"cmp"
	"slices"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// transaction is a connection's state between MULTI and EXEC, and the keys it
// watches.
type transaction struct {
	active     bool
	broken     bool // a command could not be queued: EXEC refuses
	queue      []*queued
	bytes      int // see limits.Size
	growth     int // of the commands that may add data
	watches    []command.Watch
	watched    map[string]bool // their keys
	missing    []missing       // of the watched keys
	db         int             // that was selected before MULTI
	fitsLog    bool            // it needed no workspace when it joined the turn
	behindJobs bool            // its cost depends on the writes of jobs that were pending then

	mayAwaitCredit bool  // a run in a workspace is undone if its replies get no credit
	lackedCredit   int64 // the bytes of those replies

	unguarded map[string]kv.ReplyError // the keys whose WATCH has failed (failedwatch.go)

	// For a command that is executed as a transaction (across.go):
	flush     *database.Flush // set if it is a flush of several groups (flush.go)
	script    *scriptCall     // set if it is a script
	pipelined bool            // only a prefix of its commands or parts need run, and it is tried once (share.go)
	parts     []*transaction  // the jobs of a pipeline, whose commands make up queue (share.go)
	result    kv.Reply        // of a job that has been executed
	abandoned func() bool     // if set and true, it must not commit; any goroutine may call it
}

// missing is a watched key that was not there, with its store.Store.DeleteMark. The log does not tell whether it has come
// and gone since.
type missing struct {
	Key    []byte
	Gone   uint64
	Server int64 // whose copy of the state said so: Server.id
}

type queued struct {
	command.Parsed

	db        int        // that is selected when it comes
	published [][][]byte // PUBLISH by the script that it has run
	monitored scriptLines
	use       scriptUse
	// interrupted is the error of a run that was killed or has reached a limit. It is final: a retry does not run it again.
	interrupted kv.ReplyError
	failure     kv.ReplyError // if set, it is the reply, and the command is not executed
}

// controlsTransaction tells which commands are executed inside of MULTI rather
// than queued.
func controlsTransaction(spec *command.Spec) bool {
	switch spec.Name {
	case "exec", "discard", "multi", "watch", "quit", "reset":
		return true
	}
	return false
}

// holds returns the command by which CLIENT PAUSE judges another: EXEC is as good as the first of its
// commands that writes.
func (t *transaction) holds(spec *command.Spec) *command.Spec {
	if t.active && spec.Name == "exec" {
		for _, q := range t.queue {
			if !q.Spec.Reads() && (q.Spec.Write() || q.Spec.Scripts()) {
				return q.Spec
			}
		}
	}
	return spec
}

// enqueue keeps a command for EXEC. All its checks happen now, so that EXEC can
// refuse the whole. For failure see queued. It returns false if it would block.
func (c *conn) enqueue(cmd command.Parsed, failure kv.ReplyError) bool {
	spec, args, slot := cmd.Spec, cmd.Args, cmd.Slot
	if text := scriptTextOf(cmd); text != nil && c.server.sizes.Check(cmd) == "" {
		if c.inline {
			return false
		}
		// Clients send only the digest from now on, even if the transaction fails or runs on another node.
		c.server.scripts.Compile(string(text)) //nolint:errcheck // EXEC reports it
	}
	if !c.mayShareEntries() || len(cmd.Keys) == 0 || !c.mayQueue(slot) || c.node.OverMemory() {
		if c.inline {
			return false
		}
		c.turn.settle() // pending commands may free memory, must not wait for this one's slot, and must not see its SELECT
	}
	switch all := txn.IsKeyspaceCommand(spec); {
	case all && !c.anyKeys():
		return c.refuse(spec, kv.ReplyError("ERR '"+spec.Name+"' cannot be used in a transaction"+onlyUndivided))
	case !all && !transactional(spec):
		return c.refuse(spec, kv.ReplyError("ERR '"+spec.Name+"' cannot be used in a transaction"))
	}
	err := c.checkSlots(slot)
	if err == "" {
		err = c.server.admit(cmd)
	}
	if err == kv.ErrOutOfMemory {
		if c.inline {
			return false
		}
		err = c.server.admitSoon(cmd)
	}
	if c.divided(slot) || c.spansGroups() { // the cluster may be divided at any moment
		slot = shard.First(slot)
	}
	if err == "" && len(cmd.Keys) > 0 {
		route := c.node.Route(slot)
		if route.Moving || !route.Leader {
			if c.inline {
				return false
			}
			route = c.resolve(slot)
		}
		switch {
		case route.Leader:
			err = tooEarly(route.Group, cmd, true)
		case route.Remote != nil: // EXEC will be proxied
		case c.replica(route, slot) == nil || !spec.Reads():
			err = c.router.Redirect(route, slot)
		}
	}
	size := limits.Size(args, max(len(cmd.Keys), 1))
	if err == "" {
		err = c.server.sizes.CheckBytes("multi", c.multi.bytes+size)
	}
	if err == "" {
		err = c.server.admitGrowth(&c.multi, cmd)
	}
	if err != "" {
		return c.refuse(spec, err)
	}
	c.multi.bytes += size
	c.multi.queue = append(c.multi.queue, &queued{Parsed: spec.Parse(cloned(args)), db: c.db, failure: failure})
	if spec.Name == "select" {
		if db, err := c.selectable(args[1]); err == "" {
			c.db = db
		}
	}
	c.publishState()
	c.turn.inOrder(func() { c.reply(kv.SimpleReply("QUEUED")) })
	return true
}

// transactional tells whether EXEC can run a command. What the connection answers itself
// waits until the others are executed.
func transactional(spec *command.Spec) bool {
	switch spec.Name {
	case "raftkv.bring", "raftkv.show":
		return false
	}
	if spec.OnStore {
		return spec.FirstKey > 0
	}
	switch spec.Name {
	case command.Once, "fcall", "fcall_ro", "monitor", "raftkv.changes", "raftkv.fault", "raftkv.list", "raftkv.watch",
		"save", "sentinel", "shutdown":
		return false
	}
	return !pubsub.Subscribes(spec.Name)
}

func multi(c *conn, _ [][]byte) kv.Reply {
	if c.multi.active {
		return kv.ErrorReply("ERR MULTI calls can not be nested")
	}
	c.multi.active, c.multi.db = true, c.db
	return kv.OK
}

func discard(c *conn, _ [][]byte) kv.Reply {
	if !c.multi.active {
		return kv.ErrorReply("ERR DISCARD without MULTI")
	}
	c.db = c.multi.db
	c.multi = transaction{}
	return kv.OK
}

func unwatch(c *conn, _ [][]byte) kv.Reply {
	c.multi.watches, c.multi.watched, c.multi.missing, c.multi.unguarded, c.multi.bytes = nil, nil, nil, nil, 0
	return kv.OK
}

// watchForExec reads the keys' versions, linearizably. EXEC compares them when it is
// applied.
func watchForExec(c *conn, args [][]byte) kv.Reply {
	if c.multi.active {
		return kv.ErrorReply("ERR WATCH inside MULTI is not allowed")
	}
	cmd := command.Parse(args)
	size := c.multi.bytes + limits.Size(cmd.Keys, len(cmd.Keys)) // EXEC also sends the keys that are watched already
	if err := cmp.Or(c.server.sizes.Check(cmd), c.server.sizes.CheckBytes(cmd.Spec.Name, size)); err != "" {
		return err.Reply()
	}
	if err := c.checkAuthenticated(); err != "" { // see runsWithStaleUsers
		c.multi.noteFailedWatch(args[1:], err)
		return err.Reply()
	}
	marks := c.marks(args)
	if marks.Kind != kv.Array || len(marks.Elems) != len(args)-1 {
		c.multi.noteFailedWatch(args[1:], kv.ReplyError(marks.Str))
		return marks
	}
	if c.multi.watched == nil {
		c.multi.watched = make(map[string]bool, len(cmd.Keys))
	}
	for i, key := range args[1:] {
		mark := marks.Elems[i].Elems
		if c.multi.watched[string(key)] || len(mark) == 0 { // the first look counts
			continue
		}
		c.multi.noteWatched(key)
		key = bytes.Clone(key)
		c.multi.watches = append(c.multi.watches, command.Watch{Key: key, Mark: uint64(mark[0].Int)})
		if len(mark) == 3 {
			c.multi.missing = append(c.multi.missing, missing{key, uint64(mark[1].Int), mark[2].Int})
		}
	}
	return kv.OK
}

// marks returns an array for each key of a WATCH: its mark, and if it is missing the numbers of that. It is a reply so
// that another node can give it.
func (c *conn) marks(args [][]byte) kv.Reply {
	slot, _ := command.HomeOf(args[1:])
	if err := c.checkSlots(slot); err != "" {
		return err.Reply()
	}
	if c.divided(slot) {
		return c.marksAcross(args)
	}
	r := c.marksInGroup(slot, args)
	if slot >= shard.Slots && c.needsCoordinator(&r) { // the cluster was divided meanwhile
		return c.marksAcross(args)
	}
	return r
}

// marksInGroup is marks in the group of slot. It fails with kv.ErrCrossSlot if a key is in another one.
func (c *conn) marksInGroup(slot uint16, args [][]byte) kv.Reply {
	locked := func(l *fsm.Locks) bool {
		return slices.ContainsFunc(args[1:], func(key []byte) bool { return l.Has(shard.Slot(key)) })
	}
	look := func(g routing.Group) kv.Reply {
		if g == nil {
			return kv.ErrNoLeader.Reply()
		}
		if err := g.ReadIndex(c.server.ctx, group.Linearizable); err != nil {
			return routing.ErrorOf(err).Reply()
		}
		out := kv.ArrayReply()
		if err := routing.ViewUnlocked(c.server.ctx, g, locked, func(st *store.Store) {
			if !g.Serves(slot) {
				out = kv.ErrUnserved.Reply()
				return
			}
			for _, key := range args[1:] {
				if !g.Serves(shard.Slot(key)) {
					out = kv.ErrCrossSlot.Reply()
					return
				}
				mark := kv.ArrayReply(kv.IntReply(int64(st.ModRevision(key))))
				if _, found := st.Get(key); !found {
					mark.Elems = append(mark.Elems, kv.IntReply(int64(st.DeleteMark(key))), kv.IntReply(c.server.id))
				}
				out.Elems = append(out.Elems, mark)
			}
		}); err != "" {
			return err.Reply()
		}
		return out
	}
	return c.localOrProxied(slot, args, func() kv.Reply { return c.lookFrom(slot, look) })
}

// lookFrom calls fn with the group from which the connection reads a slot.
func (c *conn) lookFrom(slot uint16, fn func(routing.Group) kv.Reply) kv.Reply {
	if g := c.replica(c.router.Resolve(slot), slot); g != nil {
		return fn(g)
	}
	return c.router.UntilServed(slot, fn)
}

// stillMissing answers nil if a watched key that was not there has come since, though it may have gone again.
func (c *conn) stillMissing(slot uint16, keys []missing) kv.Reply {
	return c.lookFrom(slot, func(g routing.Group) kv.Reply {
		out := kv.OK
		if err := routing.ViewSlot(c.server.ctx, g, slot, func(x *execute.Ctx) {
			for _, m := range keys {
				if m.Server != c.server.id || x.Store.CreatedSince(m.Key, m.Gone) {
					out = kv.Reply{Kind: kv.NilArray}
				}
			}
		}); err != "" {
			return err.Reply()
		}
		return out
	})
}
