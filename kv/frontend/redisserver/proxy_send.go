package redisserver

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// Request forwarding for groups without a local replica: the sender's side.
//
// In a cluster with more nodes than copies, a node lacks some groups. It can neither read them nor run scripts on them,
// so its standalone port proxies whole commands to their leaders (proxy_serve.go). A node that has a replica forwards
// only proposals; see group.Forwarder. Invariants:
//
//   - The connection's state stays on this node. Each request carries the parts that it needs, so any leader can
//     execute the next one.
//   - A request is retried only if it has certainly had no effect.
//   - Fencing keeps a request whose response was lost from taking effect after the client's later commands
//     (slottable/fencing.go).
//   - A command that only reads never fails with UNCERTAIN.

// proxiedRequest is the first line of a request, in JSON. The commands follow as RESP arrays, with keys in their stored
// form. The response has one reply per command, or one for a transaction. If a blocking command that has waited fails
// with routing.ErrUndelivered, a second reply holds the command to send in the retry.
type proxiedRequest struct {
	User   string
	Client string // its address
	DB     int
	// Waiter is the client ID of a blocking command at the leader, for CLIENT UNBLOCK.
	Waiter uint64 `json:",omitempty"`
	// Timeout, if set, is the remaining timeout of a blocking command, and overrides its argument.
	Timeout time.Duration `json:",omitempty"`
	// Resolve makes XREAD return with concrete IDs for $ and + instead of blocking.
	Resolve bool `json:",omitempty"`
	// Together is batch.together of the client's turn, for the load of scripts.
	Together bool `json:",omitempty"`
	// MaxReply, if set, is the sender's credit for the replies behind the first Final ones. Their commands have no effects. Larger
	// replies stay at the receiver, which responds with errOverCredit and their size in their place.
	MaxReply int64 `json:",omitempty"`
	Final    int   `json:",omitempty"`

	// Of a transaction:
	Exec      bool            `json:",omitempty"`
	DBs       []int           `json:",omitempty"` // of each command
	Watches   []command.Watch `json:",omitempty"`
	Missing   []missing       `json:",omitempty"`
	Pipelined bool            `json:",omitempty"` // only to the coordinator. If it has parts, each begins with MULTI
	Flush     *database.Flush `json:",omitempty"` // only to the coordinator, with the client's command
	// Messages asks for the messages of committed scripts, so that the client's node publishes them in the client's order. Each
	// follows the reply as an array: the number of its command, and the arguments of PUBLISH. The receiver may instead publish
	// them itself. A request with a tag always asks for them.
	Messages bool `json:",omitempty"`
}

// newProxiedRequest returns a request with the client's current identity.
func (c *conn) newProxiedRequest(db int) proxiedRequest {
	return proxiedRequest{User: c.UserName(), Client: c.nc.RemoteAddr().String(), DB: db, Together: c.turn.batch.together}
}

// encode returns the whole request.
func (e proxiedRequest) encode(commands []byte) []byte {
	head, _ := json.Marshal(e) // cannot fail for this type
	return append(append(head, '\n'), commands...)
}

// forward sends the request and returns the encoded response.
func (e proxiedRequest) forward(ctx context.Context, to routing.RemoteGroup, commands []byte) ([]byte, kv.ReplyError) {
	return to.Forward(ctx, e.encode(commands), e.Waiter != 0)
}

var errUndecodable = kv.Uncertain(errors.New("cannot decode the leader's reply to a forwarded command"))

// send forwards the request and returns at least n replies. If the request fails, each of them is the error.
func (e proxiedRequest) send(ctx context.Context, to routing.RemoteGroup, commands []byte, n int) []kv.Reply {
	answer, err := e.forward(ctx, to, commands)
	replies := make([]kv.Reply, 0, n)
	for i := 0; err == "" && (i < n || e.Exec && len(answer) > 0); i++ {
		if size := decodeOverCredit(answer); size > 0 && e.MaxReply > 0 && i == e.Final && i < n {
			return append(replies, slices.Repeat([]kv.Reply{{Kind: kv.Error, Str: []byte(errOverCredit), Int: size}}, n-i)...)
		}
		replies = append(replies, kv.Reply{})
		var ok bool
		if answer, ok = forward.ReadReply(answer, &replies[i]); !ok {
			err = errUndecodable
		}
	}
	if err != "" {
		return slices.Repeat([]kv.Reply{err.Reply()}, n)
	}
	return replies
}

// proxyCommand forwards a single command and returns its reply.
func (c *conn) proxyCommand(to routing.RemoteGroup, args [][]byte) kv.Reply {
	spec, raw := command.Lookup(args[0]), c.server.appendProxied(nil, args, map[string]bool{})
	r := c.forwardWithCredit(!mayWrite(spec), func(maxReply int64) []kv.Reply {
		e := c.newProxiedRequest(c.db)
		e.MaxReply = maxReply
		return e.send(c.server.requests, to, raw, 1)
	})[0]
	return definiteIfReadOnly(spec, r, routing.ErrUndelivered)
}

// definiteIfReadOnly returns r, but replaces UNCERTAIN with a definite error if the command cannot write.
func definiteIfReadOnly(spec *command.Spec, r kv.Reply, instead kv.ReplyError) kv.Reply {
	if r.Kind != kv.Error || mayWrite(spec) {
		return r
	}
	return makeDefinite(r, instead)
}

func mayWrite(spec *command.Spec) bool { return spec.Write() || spec.Scripts() && !spec.Reads() }

// ErrReadTooLarge is the reply to a forwarded read whose result exceeds forward.MaxReplyBytes.
// Nodes compare its text across releases, so the text must not change.
var ErrReadTooLarge = kv.Refused("a node that forwards commands gets up to %d MiB of replies at a time: read less, or ask another node",
	forward.MaxReplyBytes>>20)

// makeDefinite replaces UNCERTAIN in the reply to a request that is known to have changed nothing.
func makeDefinite(r kv.Reply, instead kv.ReplyError) kv.Reply {
	switch {
	case r.Kind != kv.Error || !kv.ReplyError(r.Str).Uncertain():
		return r
	case kv.ReplyError(r.Str) == forward.ErrReplyTooLarge:
		return ErrReadTooLarge.Reply()
	}
	return instead.Reply()
}

// appendProxied encodes a command of a request. The receiver may not have a script, so its first EVALSHA becomes EVAL. sent
// holds the digests of these scripts.
func (s *Server) appendProxied(dst []byte, args [][]byte, sent map[string]bool) []byte {
	if name := command.Lookup(args[0]).Name; strings.HasPrefix(name, "evalsha") && !sent[string(args[1])] {
		if known, err := s.scriptOf(strings.ToLower(string(args[1]))); err == "" {
			if !sent[known.SHA] {
				args = append([][]byte{[]byte(strings.Replace(name, "sha", "", 1)), []byte(known.Text)}, args[2:]...)
			}
			sent[known.SHA] = true
		}
	}
	return resp.AppendCommand(dst, args...)
}

// remoteGroup returns the group of slot if the client's commands on it must be proxied, or nil.
func (c *conn) remoteGroup(slot uint16) routing.RemoteGroup {
	if !c.standalone || c.proxy != nil {
		return nil
	}
	return c.node.Route(slot).Remote
}

// localOrRemote calls here if this node has a replica of the slot's group, and otherwise there. It retries
// routing.ErrUndelivered for up to routing.HandoverTimeout.
func (c *conn) localOrRemote(slot uint16, here func() kv.Reply, there func(routing.RemoteGroup) kv.Reply) kv.Reply {
	for until := (time.Time{}); ; timing.Pause(c.server.ctx, routing.PollInterval) {
		var r kv.Reply
		if to := c.remoteGroup(slot); to != nil {
			r = there(to)
		} else {
			r = here()
		}
		if !routing.IsUndelivered(&r) || !c.standalone || c.proxy != nil || c.server.ctx.Err() != nil {
			return r
		}
		if until.IsZero() {
			until = time.Now().Add(routing.HandoverTimeout)
		}
		if c.turn.givesUp(until) {
			return r
		}
	}
}

// localOrProxied is localOrRemote for a command that is forwarded unchanged.
func (c *conn) localOrProxied(slot uint16, args [][]byte, here func() kv.Reply) kv.Reply {
	return c.localOrRemote(slot, here, func(to routing.RemoteGroup) kv.Reply { return c.proxyCommand(to, args) })
}

// addProxied adds a command to the turn's request for the group of slot. It must not run on the event loop.
func (t *turn) addProxied(cmd command.Parsed, raw []byte) bool {
	to := t.conn.remoteGroup(cmd.Slot)
	if to == nil { // a local replica has just appeared
		return t.conn.dispatchData(cmd, raw)
	}
	r := t.runOf(nil, to)
	if t.hasMoved(cmd.Slot, r) {
		t.settle()
		r = t.runOf(nil, to)
	}
	t.add(step{spec: cmd.Spec, slot: cmd.Slot, run: r, at: len(r.proposal.Ends), keep: t.conn.trackReads(cmd)})
	r.proposal.Add(raw)
	return true
}

// sendProxied sends the request of a run in the background. The channel closes when the run has its replies.
func (t *turn) sendProxied(r *run) chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		t.callProxied(r, r.proposal, t.steps)
	}()
	return done
}

// callProxied sends the commands of p, which are those of the run among steps, and sets their replies.
func (t *turn) callProxied(r *run, p *group.Proposal, steps []step) {
	if len(p.Ends) == 0 {
		return
	}
	c := t.conn
	final, at := 0, 0 // commands up to the last write
	for i := range steps {
		if s := &steps[i]; s.run == r {
			at++
			if s.mayWrite() {
				final = at
			}
		}
	}
	// Runs that work side by side must leave the connection alone, and a repeated read could see their writes.
	repeatable := final < len(p.Ends) && (len(t.runs) == 1 || t.sequence.commands != nil)
	var finalReplies []kv.Reply
	commands, n := p.Commands, len(p.Ends)
	rest := c.forwardWithCredit(repeatable, func(maxReply int64) []kv.Reply {
		e := c.newProxiedRequest(c.db)
		e.MaxReply, e.Final = maxReply, final
		replies := e.send(c.server.requests, r.remote, commands, n)
		if repeatable && final > 0 { // a second request has only the reads
			finalReplies, replies = replies[:final:final], replies[final:]
			commands, n, final = commands[p.Ends[final-1]:], n-final, 0
		}
		return replies
	})
	p.Replies = append(finalReplies, rest...)
	at, lost := len(p.Ends), routing.ErrUndelivered
	for _, s := range slices.Backward(steps) {
		if s.run != r {
			continue
		}
		at--
		if p.Replies[at] = definiteIfReadOnly(s.spec, p.Replies[at], lost); s.spec.Write() {
			lost = kv.ErrNoLeader // do not retry earlier reads: they could see this later write
		}
	}
}

// maxPartsBytes is the size of a request to the coordinator at which it takes no further part.
const maxPartsBytes = 2 << 20

// execRemote executes a transaction on the leader of a remote group. The reply is as for executeTransaction.
func (c *conn) execRemote(to routing.RemoteGroup, t *transaction) kv.Reply {
	for _, q := range t.queue {
		q.use, q.monitored = scriptUse{}, scriptLines{}
	}
	// In a transaction the leader would take a script with the flag no-writes for a write.
	if t.script != nil && to.ID() != shard.Controller && t.script.readOnly {
		t.queue[0].published = nil // of a local run that did not commit
		r := c.proxyCommand(to, t.queue[0].Args)
		if r.Kind != kv.Error {
			r = kv.ArrayReply(r)
		}
		return r
	}
	e := c.newProxiedRequest(t.db)
	e.Exec, e.Watches, e.Missing, e.Pipelined, e.Flush = true, t.watches, t.missing, t.pipelined, t.flush
	// Messages that return with the reply are lost with it. That is the price of their order among the client's other messages.
	ordered := c.hasPublished || !c.isAlone() || len(t.dataCommands()) < len(t.queue)
	var commands []byte
	parts, sent := t.parts, make(map[string]bool)
	if parts == nil {
		parts = []*transaction{t}
	}
	for i := 0; i < len(parts) && len(commands) <= maxPartsBytes; i++ {
		if t.parts != nil {
			commands = resp.AppendCommand(commands, "MULTI")
		}
		for _, q := range parts[i].dataCommands() {
			commands = c.server.appendProxied(commands, q.Args, sent)
			q.published, e.Messages = nil, e.Messages || ordered && q.Spec.Scripts()
			if !t.pipelined { // a pipeline has one database
				e.DBs = append(e.DBs, q.db)
			}
		}
	}
	queue := t.dataCommands()
	replies := c.forwardWithCredit(!t.mayWrite() && to.ID() != shard.Controller, func(maxReply int64) []kv.Reply {
		e.MaxReply = maxReply
		return e.send(c.server.requests, to, commands, 1)
	})
	for _, message := range replies[1:] {
		if m := message.Elems; len(m) == 4 && m[0].Int >= 0 && m[0].Int < int64(len(queue)) && isPublish(m[1].Str) {
			q := queue[m[0].Int]
			q.published = append(q.published, [][]byte{m[1].Str, m[2].Str, m[3].Str})
		}
	}
	if t.mayWrite() {
		return replies[0]
	}
	return makeDefinite(replies[0], routing.ErrUndelivered)
}

func isPublish(name []byte) bool { return command.Is(name, "publish") || command.Is(name, "spublish") }
