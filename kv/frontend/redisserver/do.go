package redisserver

import (
	"context"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/security/access"
	"raftkv/shard"
)

// Do executes one command on data without a connection, as for a client that has
// authenticated. Commands on connections and on many slots are refused. If
// another node leads, the reply is MOVED.
func (s *Server) Do(ctx context.Context, args [][]byte) kv.Reply {
	if len(args) == 0 {
		return kv.ErrorReply("ERR no command")
	}
	spec := command.Lookup(args[0])
	if spec == nil {
		return command.UnknownCommand(args).Reply()
	}
	if err := spec.CheckArity(len(args)); err != nil {
		return kv.ErrorReply(err.Error())
	}
	if !spec.IsData(args) {
		return kv.ErrorReply("ERR '" + spec.Name + "' is not available here: use a Redis client")
	}
	spec, args, _, bad := s.rewriteForDatabase(nil, 0, spec, args, nil)
	if bad != "" {
		return bad.Reply()
	}
	start := time.Now()
	r := s.do(ctx, spec.Parse(args))
	s.Stats.Count(spec, stats.OutcomeOf(&r), time.Since(start))
	return r
}

func (s *Server) do(ctx context.Context, cmd command.Parsed) kv.Reply {
	if cmd.Slot >= shard.Slots && !s.node.Undivided() {
		return kv.ErrCrossSlot.Reply()
	}
	if err := s.admitSoon(cmd); err != "" {
		return err.Reply()
	}
	start := time.Now()
	if cmd.Spec.Write() {
		defer func() { s.Stats.Writes.Observe(time.Since(start), 1) }()
		return s.router.UntilServed(cmd.Slot, func(g routing.Group) kv.Reply { return s.writeOne(g, cmd) })
	}
	defer func() { s.Stats.Reads.Observe(time.Since(start), 1) }()
	return s.router.UntilServed(cmd.Slot, func(g routing.Group) kv.Reply { return s.txns.ReadOne(ctx, g, cmd) })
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

// Forward has the leader execute a command that Do has answered with MOVED. It makes one attempt.
//
// A write goes by proposal forwarding through local, this node's replica, unless that is nil or has not applied the
// feature level of the command yet. All other commands are proxied to remote. That includes reads, so that they count
// towards the leader's load and do not wait for a replica that lags.
func (s *Server) Forward(ctx context.Context, local routing.Group, remote routing.RemoteGroup, args [][]byte) kv.Reply {
	spec, args, _, bad := s.rewriteForDatabase(nil, 0, command.Lookup(args[0]), args, nil)
	if bad != "" {
		return bad.Reply()
	}
	cmd := spec.Parse(args)
	if local != nil && spec.Write() && tooEarly(local, cmd, true) == "" {
		return s.writeOne(routing.WithFence(local, func() bool { return ctx.Err() == nil }), cmd)
	}
	r := proxiedRequest{User: access.DefaultName}.send(ctx, remote, resp.AppendCommand(nil, args...), 1)[0]
	if routing.IsUndelivered(&r) {
		return kv.ErrNoLeader.Reply()
	}
	return definiteIfReadOnly(spec, r, kv.ErrNoLeader)
}
