package redisserver

import (
	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/replication/faultinject"
)

// This file applies the faults of clients' connections (faultinject/clients.go). While one is active, commands leave
// the event loop. A command's fault is chosen when it arrives. Faults of replies get a second chance with the reply: those
// that began while the command ran, and all of them for a blocking command.
//
// A command that is selected on arrival runs alone, unless its reply is only delayed: the replies before it have been
// sent, and the commands behind it have not started.
//
// Faults act at the node to which the client is connected, never on a request that another node has proxied. They spare
// HTTP, where one request may be several commands.

const errInjected = kv.ErrUncertain + " (injected fault)"

// connectionLost is the reason why a fault of replies passes a command that gets no reply.
const connectionLost = "lost its connection first"

// faultsActive reports whether faults of clients concern the connection. It does not block.
func (c *conn) faultsActive() bool {
	faults := c.server.opts.ClientFaults
	return faults != nil && c.single == nil && faults.AffectsClients()
}

// dispatchWithFaults is route while faults of clients are active. It returns false if it would block.
func (c *conn) dispatchWithFaults(cmd command.Parsed, raw []byte) bool {
	if c.inline {
		return false
	}
	if c.proxy != nil || c.multi.active && !controlsTransaction(cmd.Spec) { // a queued command is hit with its EXEC
		return c.route(cmd, raw)
	}
	request := faultinject.Request{Client: c.Name(), Addr: c.Remote, Command: cmd}
	isExec := c.multi.active && cmd.Spec.Name == "exec"
	if isExec {
		for _, q := range c.multi.queue {
			request.Queued = append(request.Queued, q.Parsed)
		}
	}
	hit, newest := c.server.opts.ClientFaults.SelectOnArrival(c.server.ctx, &request)
	if newest > c.newestFault {
		c.turn.settle() // the earlier commands have not met the new fault
		c.newestFault = newest
	}
	switch {
	case hit == nil:
		return c.route(cmd, raw)
	case hit.Kind == faultinject.DelayReply:
		c.turn.inOrder(func() { c.replyFault = hit })
		c.route(cmd, raw)
		c.turn.inOrder(func() { c.replyFault = nil })
		return true
	}
	c.turn.settle()
	if c.flush() != nil {
		return true
	}
	switch {
	case hit.Kind.OfReplies():
		c.replyFault = hit
		c.route(cmd, raw)
		c.turn.settle()
		c.replyFault = nil
	case !hit.Claim():
		return c.route(cmd, raw)
	case hit.Kind == faultinject.LoseRequest:
		c.closing = true
		for delay := hit.Next; delay != nil; delay = delay.Next {
			delay.Pass(connectionLost)
		}
	default:
		if isExec {
			discard(c, nil)
			c.publishState()
		}
		c.replyFault = hit.Next
		c.reply(errInjected.Reply())
	}
	return true
}

// selectReplyFault chooses a fault for the reply that comes next, if the command got none on arrival.
func (c *conn) selectReplyFault(cmd command.Parsed, r *kv.Reply) {
	if !c.faultsActive() || c.replyFault != nil || c.proxy != nil || c.inline || c.closing || r.Kind == kv.Push {
		return
	}
	after, blocking := c.newestFault, cmd.Spec.Waits(cmd.Args)
	if blocking {
		after = 0
	}
	hit := c.server.opts.ClientFaults.SelectOnReply(&faultinject.Request{Client: c.Name(), Addr: c.Remote, Command: cmd}, after)
	if blocking && (r.Kind == kv.NilArray || r.Kind == kv.Nil) {
		hit = hit.PassOneShots("timed out") // a worker's idle polls must not spend the fault that is meant for its job
	}
	c.replyFault = hit
}

// replyWithFault is reply for the command that c.replyFault has selected. An error, such as MOVED or NOSCRIPT, passes
// and leaves the fault for the client's next attempt.
func (c *conn) replyWithFault(r kv.Reply) {
	hit := c.replyFault
	c.replyFault = hit.Next // reply applies it
	switch {
	case r.Kind == kv.Error && kv.ReplyError(r.Str) != errInjected:
		hit.Pass("got an error")
	case c.gone:
		hit.Pass(connectionLost)
	case !hit.Claim():
	case hit.Kind == faultinject.LoseReply:
		c.gone, c.closing = true, true
	case hit.Kind == faultinject.DelayReply:
		c.delayNextReply(hit)
	default:
		r = errInjected.Reply()
	}
	c.reply(r)
}
