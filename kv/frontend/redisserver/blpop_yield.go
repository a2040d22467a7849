package redisserver

import (
	"context"
	"time"

	"raftkv/kv/redis/command"
)

// Redis serves blocked clients before any later command. This file delays other commands to keep that order.

// yieldTimeout bounds how long a command waits for the pops of blocked clients, which may be paused.
const yieldTimeout = 250 * time.Millisecond

// yieldToWaiters lets blocked clients pop before a command reads their keys or removes elements. Commands that add data
// need not wait, nor do stream commands, whose entries are assigned by consumer groups. It returns false if it would
// block the event loop.
func (c *conn) yieldToWaiters(cmd command.Parsed) bool {
	if !c.yieldToStreamReaders(cmd) {
		return false
	}
	waiting := c.server.opts.Blocked
	if !waiting.AnyPending() || cmd.Spec.DenyOOM() || cmd.Spec.Group == "stream" {
		return true
	}
	if !waiting.PendingOn(cmd.Keys) {
		return true
	}
	if c.inline {
		return false
	}
	c.turn.settle()
	ctx, cancel := context.WithTimeout(c.server.ctx, yieldTimeout)
	defer cancel()
	waiting.Yield(ctx, cmd.Keys)
	return true
}

// yieldToStreamReaders delays a write until each earlier XREAD BLOCK with "$" on its keys has resolved its position.
// Clients cannot observe when XREAD starts to wait, so they rely on the order of arrival. It returns false if it would
// block the event loop.
func (c *conn) yieldToStreamReaders(cmd command.Parsed) bool {
	starts := &c.server.opts.Blocked.StreamBarriers
	if !starts.Any() {
		return true
	}
	var keys [][]byte
	if cmd.Spec.Name == "exec" {
		keys = c.multi.allKeys()
	} else if mayWrite(cmd.Spec) {
		keys = cmd.Keys
	}
	for _, start := range starts.On(keys) {
		if c.inline {
			return false
		}
		start.Wait()
	}
	return true
}
