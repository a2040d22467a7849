package redisserver

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
)

// checkSubscribedMode refuses most commands of a RESP2 subscriber, which cannot distinguish replies from messages.
func (c *conn) checkSubscribedMode(spec *command.Spec) kv.ReplyError {
	if !c.hears.Any() || c.protocol != 2 || pubsub.Subscribes(spec.Name) {
		return ""
	}
	switch spec.Name {
	case "ping", "quit", "reset":
		return ""
	}
	return kv.ReplyError(fmt.Sprintf("ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context", spec.Name))
}

// subscribe serves SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE. There is a reply for each name.
func subscribe(c *conn, a [][]byte) kv.Reply {
	name := strings.ToLower(string(a[0]))
	t := pubsub.Commands[name].Topic
	cmd := command.Parse(a)
	if err := cmp.Or(limits.CheckKeyCount(cmd.Spec.Name, len(cmd.Keys)), pubsub.CheckNames(a[1:])); err != "" {
		return err.Reply()
	}
	if len(a)-1+c.hears[t] > pubsub.MaxSubscriptions {
		return kv.ErrorReply(fmt.Sprintf("ERR too many subscriptions: the limit is %d per client", pubsub.MaxSubscriptions))
	}
	if err := c.checkSlots(cmd.Slot); err != "" {
		c.closeIfLevelMayBeHigher()
		return err.Reply()
	}
	var last kv.Reply
	for i, what := range a[1:] {
		if i > 0 {
			c.put(last)
		}
		c.holdPushes() // the first message must not come before the reply
		c.hears[t] = c.server.hub.Add(c, t, string(what))
		last = c.subscriptionReply(name, t, kv.BulkString(string(what)))
	}
	return last
}

// unsubscribe serves UNSUBSCRIBE, PUNSUBSCRIBE and SUNSUBSCRIBE. Without names it ends all subscriptions of that kind.
func unsubscribe(c *conn, a [][]byte) kv.Reply {
	name := strings.ToLower(string(a[0]))
	t := pubsub.Commands[name].Topic
	cmd := command.Parse(a)
	if err := limits.CheckKeyCount(cmd.Spec.Name, len(cmd.Keys)); err != "" {
		return err.Reply()
	}
	var names []string
	for _, what := range a[1:] {
		names = append(names, string(what))
	}
	if len(names) == 0 {
		names = c.server.hub.Names(c, t)
		slices.Sort(names)
	}
	if len(names) == 0 {
		return c.subscriptionReply(name, t, kv.Reply{})
	}
	var last kv.Reply
	for i, what := range names {
		if i > 0 {
			c.put(last)
		}
		c.holdPushes() // later messages of other names must not come before those that are put here
		c.hears[t] = c.server.hub.Remove(c, t, what)
		c.putPushes() // none of this name may come behind the reply
		last = c.subscriptionReply(name, t, kv.BulkString(what))
	}
	return last
}

// subscriptionReply confirms a change of subscriptions. Patterns and channels share one count.
func (c *conn) subscriptionReply(name string, t pubsub.Topic, what kv.Reply) kv.Reply {
	n := c.hears[pubsub.Channels] + c.hears[pubsub.Patterns]
	if t == pubsub.ShardChannels {
		n = c.hears[t]
	}
	return kv.Reply{Kind: kv.Push, Elems: []kv.Reply{kv.BulkString(name), what, kv.IntReply(int64(n))}}
}

// unsubscribeAll ends all subscriptions.
func (c *conn) unsubscribeAll() {
	if c.hears.Any() {
		c.server.hub.Leave(c)
		c.hears = pubsub.Counts{}
	}
}

// publish serves PUBLISH and SPUBLISH. Subscribers on all nodes receive the message; the reply counts the local ones.
func publish(c *conn, a [][]byte) kv.Reply {
	if err := c.checkMessage(a); err != "" {
		return err.Reply()
	}
	c.awaitSubscribers()
	c.hasPublished = true
	if c.hears.Any() {
		c.holdPushes() // the client receives its own message after the reply
	}
	t := pubsub.Commands[strings.ToLower(string(a[0]))].Topic
	heard, delayed := c.server.hub.Publish(t, a[1], a[2])
	c.outpaces = c.outpaces || delayed
	c.node.Broadcast(resp.AppendCommand(nil, a...))
	return kv.IntReply(int64(heard))
}

func (c *conn) checkMessage(publish [][]byte) kv.ReplyError {
	if err := pubsub.CheckNames(publish[1:2]); err != "" {
		return err
	}
	if pubsub.IsSentinelChannel(publish[1]) {
		return "ERR this channel is reserved for Sentinel events"
	}
	return c.server.sizes.Check(command.Parse(publish))
}

// publishAll publishes the messages that a script has buffered.
func (c *conn) publishAll(said [][][]byte) {
	for _, message := range said {
		publish(c, message)
	}
}

// maxDeliveryWait is how long another node's batch of messages may wait for subscribers that are behind. It lets healthy ones read a
// burst. The publishers go on meanwhile, so a longer wait would overflow that node's queue, and lose messages of all channels.
const maxDeliveryWait = 100 * time.Millisecond

// DeliverMessages delivers a batch of PUBLISH, SPUBLISH and pubsub.KeyEvent commands from another node to the local subscribers.
func (s *Server) DeliverMessages(batch []byte) error {
	ctx, cancel := context.WithTimeout(s.ctx, maxDeliveryWait)
	defer cancel()
	publisher := s.opts.Memory.Open(nil)
	return fsm.EachCommand(batch, func(publish [][]byte) {
		if len(publish) == 3 && string(publish[0]) == pubsub.KeyEvent {
			s.hub.NotifyRemoteKeyEvent(publish[1], publish[2])
		}
		if about := pubsub.Commands[strings.ToLower(string(publish[0]))]; about.Publishes && len(publish) == 3 {
			if _, delayed := s.hub.Publish(about.Topic, publish[1], publish[2]); delayed && ctx.Err() == nil {
				publisher.AwaitPublish(ctx)
			}
		}
	})
}

// WantsAllKeyEvents reports whether the client also gets key events of writes that other nodes answer. A standalone
// client does, because it connects to only one node.
func (c *conn) WantsAllKeyEvents() bool { return c.standalone }

// AnyWantsAllKeyEvents reports whether WantsAllKeyEvents holds for any subscriber.
func (s *Server) AnyWantsAllKeyEvents() bool { return s.hub.AnyWantsAllKeyEvents() }

// NotifyKeyChange sends the key events of a change to the local subscribers.
func (s *Server) NotifyKeyChange(e pubsub.KeyEvents, c pubsub.KeyChange) { s.hub.NotifyKeyChange(e, c) }
