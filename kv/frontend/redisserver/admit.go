package redisserver

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/redis/command"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// admit checks a command on data before anything is done. The slot of RAFTKV.ONCE is that of its session,
// where it is known whether the command was executed.
func (s *Server) admit(cmd command.Parsed) kv.ReplyError {
	if cmd.Spec.Name == command.Once {
		if _, _, err := command.ParseOnce(cmd.Args); err != "" {
			return err
		}
		if err := cmp.Or(s.sizes.Check(*cmd.Inner), quotes(*cmd.Inner)); err != "" {
			return err
		}
	}
	if cmd.Spec.Name == "raftkv.show" && len(cmd.Args[2]) > agreed.MaxClientID/2 {
		return "ERR a restore is named by a word" // it becomes part of a session's id
	}
	if err := s.sizes.Check(cmd); err != "" {
		return err
	}
	// The nodes that store the keys check their own memory. That lookup comes last, because it would slow down every write.
	switch inner := cmd.Unwrap(); {
	case !inner.Spec.Meant(inner.Args).DenyOOM():
	case s.node.OverMemory() && s.storesAny(inner):
		return kv.ErrOutOfMemory
	case !s.hasRoomFor(limits.Size(inner.Args, len(inner.Keys))) && s.storesAny(inner):
		return limits.ErrNoRoom
	}
	return ""
}

func (s *Server) stores(slot uint16) bool { return s.opts.Stores == nil || s.opts.Stores(slot) }

// storesAny reports whether the command may change data on this node.
func (s *Server) storesAny(cmd command.Parsed) bool {
	return len(cmd.Keys) == 0 || s.stores(shard.First(cmd.Slot)) ||
		cmd.Slot >= shard.Slots && slices.ContainsFunc(cmd.Keys, func(key []byte) bool { return s.stores(shard.Slot(key)) })
}

// hasRoomFor reports whether a write may add so many bytes, provided that memory is not full.
func (s *Server) hasRoomFor(bytes int) bool {
	return bytes <= limits.SmallWrite || s.opts.FreeMemory == nil || int64(bytes) <= s.opts.FreeMemory()
}

// admitGrowth adds a command to the growth of a transaction, which must fit into memory as a whole.
func (s *Server) admitGrowth(t *transaction, cmd command.Parsed) kv.ReplyError {
	if cmd.Spec.Meant(cmd.Args).DenyOOM() && s.storesAny(cmd) {
		t.growth += limits.Size(cmd.Args, max(len(cmd.Keys), 1))
	}
	if !s.hasRoomFor(t.growth) {
		return limits.ErrNoRoom
	}
	return ""
}

// admitSoon is admit for those who may wait while keys go to make room.
func (s *Server) admitSoon(cmd command.Parsed) kv.ReplyError {
	err := s.admit(cmd)
	for err == kv.ErrOutOfMemory && s.node.AwaitRoom(s.ctx) {
		err = s.admit(cmd)
	}
	if err == kv.ErrOutOfMemory && cmd.Unwrap().Spec.Moves() && s.reserveHolds(1) {
		return ""
	}
	return err
}

// mayEvict reports whether keys can be evicted to make room, if memory is full.
func (s *Server) mayEvict() bool { return s.opts.FreeMemory != nil && s.opts.FreeMemory() > 0 }

// reserveHolds reports whether a worker may add so many bytes although memory is full.
func (s *Server) reserveHolds(bytes int64) bool {
	return bytes <= 0 || s.opts.FreeMemory != nil && bytes <= s.opts.FreeMemory()+limits.WorkerReserve
}

// quotes refuses a command whose answer would quote a long argument: sessions keep their answers,
// and can move to another group only with short errors.
func quotes(cmd command.Parsed) kv.ReplyError {
	if !strings.Contains(cmd.Spec.Name, "expire") {
		return ""
	}
	for _, option := range cmd.Args[min(3, len(cmd.Args)):] {
		if len(option) > 1024 {
			return "ERR Unsupported option"
		}
	}
	return ""
}

// tooEarly refuses what goes through the log and not every replica may know yet; see
// shard/agreed/levels.go. Reads do so in transactions.
func tooEarly(g routing.Group, cmd command.Parsed, logged bool) kv.ReplyError {
	cmd = cmd.Unwrap()
	level := cmd.Spec.LevelFor(cmd.Args)
	if !logged || level <= g.Level() {
		return ""
	}
	return kv.ReplyError(fmt.Sprintf("ERR '%s' needs feature level %d and the cluster has %d: "+
		"when all nodes run the new program, end the upgrade (raftkv upgrade --finish)", cmd.Spec.Name, level, g.Level()))
}

// replica returns the group that the connection reads a slot from though another node leads
// it, or nil: see READONLY and hasScanned.
func (c *conn) replica(r routing.Route, slot uint16) routing.Group {
	if r.Leader || !c.readonly && !c.hasScanned(slot) {
		return nil
	}
	return r.Group
}

// refuse answers an error without doing anything. Inside MULTI it makes EXEC
// fail, as in Redis. It returns true, for dispatch.
func (c *conn) refuse(spec *command.Spec, err kv.ReplyError) bool {
	if c.multi.active {
		c.multi.broken = true
	}
	c.turn.inOrder(func() {
		r := err.Reply()
		if spec != nil {
			c.server.Stats.Count(spec, stats.OutcomeOf(&r), 0)
		}
		c.server.recordClusterError(&r, c.turn.start)
		c.reply(r)
	})
	return true
}

// arityError words an error of arity as Redis does: a wrong EXEC ends its
// transaction.
func (c *conn) arityError(spec *command.Spec, err error) kv.ReplyError {
	text := kv.ReplyError(err.Error())
	if spec.Name != "exec" {
		return text
	}
	if c.multi.active {
		c.db = c.multi.db // a queued SELECT is discarded too
	}
	c.multi = transaction{}
	return "EXECABORT Transaction discarded because of: " + kv.ReplyError(strings.TrimPrefix(string(text), "ERR "))
}

// writeAside executes a write that takes long beside the state, so that only what comes of it goes
// into the log. False: see inline.
func (c *conn) writeAside(cmd command.Parsed) bool {
	if c.inline {
		return false
	}
	c.runAlone(cmd, func() kv.Reply {
		defer func(start time.Time) { c.server.Stats.Writes.Observe(time.Since(start), 1) }(time.Now())
		return c.executeAlone(cmd)
	})
	return true
}
