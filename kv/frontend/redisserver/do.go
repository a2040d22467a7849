package redisserver

import (
	"context"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/security/access"
	"raftkv/shard"
)

// Single data commands that come without a Redis connection: those of HTTP, and the node's own. Each runs on a temporary conn, so
// that the rules for commands stay in dispatch and dispatchData. Only the last step differs: see executeAtLeader. Invariants:
//
//   - The rules for clients apply once, at the client's node, however often the command is tried.
//   - A command is tried again only after an error that proves that it had no effect.

// retryInterval is the wait between two tries of a single command.
const retryInterval = 50 * time.Millisecond

const errPaused kv.ReplyError = "BUSY the request has ended while clients were paused (CLIENT PAUSE); nothing was done, try again"

// singleCommand is the net.Conn of a single command, and receives its reply.
type singleCommand struct {
	proxyConn
	reply kv.Reply
}

func (s *Server) newSingleConn(ctx context.Context, user *access.User, client string, args [][]byte) *conn {
	one := &singleCommand{proxyConn: proxyConn{ctx: ctx, cancel: func() {}, client: clientAddr(client)}}
	c := newConn(s, s.endpoint, one, 0)
	c.single, c.args = one, args
	c.setAuthenticatedUser(user)
	c.turn.begin(c.Created)
	return c
}

// DoAs executes a data command for a client at the given address, who has logged in as user. It waits for a leader, and for the end
// of CLIENT PAUSE, until ctx ends. The reply has its credit in the account of ctx (budget.NewContext), which the caller closes.
func (s *Server) DoAs(ctx context.Context, user *access.User, client string, args [][]byte) kv.Reply {
	c := s.newSingleConn(ctx, user, client, args)
	c.memory = budget.FromContext(ctx)
	c.dispatch(nil)
	c.noteDispatched()
	return c.single.reply
}

// Do is DoAs for the node's own commands, to which the rules for clients do not apply.
func (s *Server) Do(ctx context.Context, args [][]byte) kv.Reply {
	return s.newSingleConn(ctx, access.Default(), "", args).runUnchecked()
}

// ServeDo is Do for a command that another node has dispatched. It makes one try, and answers MOVED unless this node leads.
func (s *Server) ServeDo(ctx context.Context, args [][]byte) kv.Reply {
	c := s.newSingleConn(ctx, access.Default(), "", args)
	c.proxy, c.memory = &c.single.proxyConn, s.opts.Memory.Open(c)
	defer c.memory.Close()
	return c.runUnchecked()
}

// runUnchecked executes the single command without the rules for clients.
func (c *conn) runUnchecked() kv.Reply {
	spec := command.Lookup(c.args[0])
	if spec == nil || spec.Check(c.args) != nil || !spec.IsData(c.args) {
		return kv.Refused("'%.64s' is not a valid data command", c.args[0]).Reply()
	}
	c.dispatchData(spec.Parse(c.args), nil)
	return c.single.reply
}

// executeAtLeader executes a single command here if this node leads its group, and otherwise forwards it.
func (c *conn) executeAtLeader(cmd command.Parsed) kv.Reply {
	s, ctx, write := c.server, c.single.ctx, cmd.Spec.Write()
	if c.proxy != nil {
		return c.executeIfLeader(ctx, cmd)
	}
	var r kv.Reply
	for {
		r = c.executeIfLeader(ctx, cmd)
		if errorCode(&r) == "MOVED" {
			r = c.forwardSingle(cmd)
		}
		if code := errorCode(&r); code != "MOVED" && code != "CLUSTERDOWN" {
			break
		}
		timing.Pause(ctx, retryInterval)
		if ctx.Err() != nil {
			break
		}
	}
	if write {
		s.Stats.Writes.Observe(time.Since(c.turn.start), 1)
	} else {
		s.Stats.Reads.Observe(time.Since(c.turn.start), 1)
	}
	if r.Kind != kv.Error || !stats.IsTrouble(&r) { // replyLocal records the others
		s.RecordReply(s.opts.Leader(shard.First(cmd.Slot)).ID(), write, &r, c.turn.start)
	}
	return r
}

func errorCode(r *kv.Reply) string {
	if r.Kind != kv.Error {
		return ""
	}
	return kv.ReplyError(r.Str).Code()
}

func (c *conn) executeIfLeader(ctx context.Context, cmd command.Parsed) kv.Reply {
	s := c.server
	return s.router.UntilServed(cmd.Slot, func(g routing.Group) kv.Reply {
		if cmd.Spec.Write() {
			return s.writeOne(g, cmd)
		}
		return c.readOne(ctx, g, cmd)
	})
}

func (s *Server) writeOne(g routing.Group, cmd command.Parsed) kv.Reply {
	if err := tooEarly(g, cmd, true); err != "" {
		return err.Reply()
	}
	if err := s.txns.WaitForLocks(cmd.TouchedKeys()); err != "" {
		return err.Reply()
	}
	return routing.Write(g, cmd.Slot, resp.AppendCommand(nil, cmd.Args...))
}

// forwardSingle has the leader execute a single command. It makes one try.
//
// A write goes by proposal forwarding through this node's replica, if there is one that has applied the feature level of the
// command. All other commands are proxied. That includes reads, so that they count towards the leader's load and do not wait for
// a replica that lags.
func (c *conn) forwardSingle(cmd command.Parsed) kv.Reply {
	s, ctx := c.server, c.single.ctx
	if local := s.opts.Forwarding.Route(cmd.Slot).Group; local != nil && cmd.Spec.Write() && tooEarly(local, cmd, true) == "" {
		return s.writeOne(routing.WithFence(local, func() bool { return ctx.Err() == nil }), cmd)
	}
	leader, raw := s.opts.Leader(shard.First(cmd.Slot)), resp.AppendCommand(nil, cmd.Args...)
	r := c.forwardWithCredit(!cmd.Spec.Write(), func(maxReply int64) []kv.Reply {
		return proxiedRequest{User: access.DefaultName, Client: c.Remote.String(), MaxReply: maxReply}.send(ctx, leader, raw, 1)
	})[0]
	if routing.IsUndelivered(&r) {
		return kv.ErrNoLeader.Reply()
	}
	r = definiteIfReadOnly(cmd.Spec, r, kv.ErrNoLeader)
	if r.Kind == kv.Error && kv.ReplyError(r.Str) == ErrReadTooLarge { // HTTP has no way to read a collection in parts
		return s.opts.ReadLarge(ctx, leader.ID(), raw)
	}
	return r
}
