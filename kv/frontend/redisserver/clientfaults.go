package redisserver

import (
	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/replication/faultinject"
)

// This file applies the faults of clients' connections (faultinject/clients.go). While one is active, commands leave
// the event loop, and a command that a fault selects runs alone: the replies before it have been sent, and the commands
// behind it have not started. So the next reply of the connection is that command's.
//
// Faults act at the node to which the client is connected, never on a request that another node has proxied.

const errInjected = kv.ErrUncertain + " (injected fault)"

// dispatchWithFaults is route while faults of clients are active. It returns false if it would block.
func (c *conn) dispatchWithFaults(cmd command.Parsed, raw []byte) bool {
	if c.inline {
		return false
	}
	if c.proxy != nil || c.multi.active && !controlsTransaction(cmd.Spec) { // a queued command is hit with its EXEC
		return c.route(cmd, raw)
	}
	request := faultinject.Request{Client: c.Name(), Command: cmd}
	isExec := c.multi.active && cmd.Spec.Name == "exec"
	if isExec {
		for _, q := range c.multi.queue {
			request.Queued = append(request.Queued, q.Parsed)
		}
	}
	hit := c.server.opts.ClientFaults.Select(c.server.ctx, &request)
	if hit == nil {
		return c.route(cmd, raw)
	}
	c.turn.settle()
	if c.flush() != nil {
		return true
	}
	switch {
	case hit.Kind != faultinject.LoseRequest && hit.Kind != faultinject.UncertainLost:
		c.replyFault = hit
		c.route(cmd, raw)
		c.turn.settle()
		c.replyFault = nil
	case !hit.Claim():
		return c.route(cmd, raw)
	case hit.Kind == faultinject.LoseRequest:
		c.closing = true
	default:
		if isExec {
			discard(c, nil)
			c.publishState()
		}
		c.reply(errInjected.Reply())
	}
	return true
}

// replyWithFault is reply for the command that c.replyFault has selected. An error, such as MOVED or NOSCRIPT, passes
// and leaves the fault for the client's next attempt.
func (c *conn) replyWithFault(r kv.Reply) {
	hit := c.replyFault
	c.replyFault = nil
	switch {
	case r.Kind == kv.Error || !hit.Claim():
	case hit.Kind == faultinject.LoseReply:
		c.gone, c.closing = true, true
	case hit.Kind == faultinject.DelayReply:
		hit.Delay(c.server.ctx)
	default:
		r = errInjected.Reply()
	}
	c.reply(r)
}
