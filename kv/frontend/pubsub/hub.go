package pubsub

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/security/access"
)

// Subscriber is a subscribed client. Its methods are safe for concurrent use and do not block.
type Subscriber interface {
	// Protocol returns its version of the protocol.
	Protocol() int
	// Push sends it whole replies.
	Push(*budget.Message)
	// Expel ends its connection.
	Expel()
}

// wantsAllKeyEvents reports whether a client also gets key events of writes that other nodes answer.
func wantsAllKeyEvents(c Subscriber) bool {
	all, ok := c.(interface{ WantsAllKeyEvents() bool })
	return ok && all.WantsAllKeyEvents()
}

// Hub holds the subscriptions of this node's clients.
type Hub struct {
	mu                     sync.RWMutex
	byName                 [topics]map[string]map[Subscriber]struct{}
	byConn                 map[Subscriber]*[topics]map[string]struct{}
	anySubscribers         atomic.Bool  // listen
	allKeyEventSubscribers atomic.Int64 // subscribers for which wantsAllKeyEvents holds

	backlog backlog
}

// New returns a hub without subscribers.
func New() *Hub {
	h := &Hub{byConn: make(map[Subscriber]*[topics]map[string]struct{})}
	for t := range h.byName {
		h.byName[t] = make(map[string]map[Subscriber]struct{})
	}
	return h
}

// Add has c listen to name. It returns to how many of the topic c listens now.
func (h *Hub) Add(c Subscriber, t Topic, name string) int {
	h.catchUp() // c must not receive earlier events
	h.mu.Lock()
	defer h.mu.Unlock()
	h.anySubscribers.Store(true)
	of := h.byConn[c]
	if of == nil {
		of = new([topics]map[string]struct{})
		h.byConn[c] = of
		if wantsAllKeyEvents(c) {
			h.allKeyEventSubscribers.Add(1)
		}
	}
	if of[t] == nil {
		of[t] = make(map[string]struct{})
	}
	of[t][name] = struct{}{}
	if h.byName[t][name] == nil {
		h.byName[t][name] = make(map[Subscriber]struct{})
	}
	h.byName[t][name][c] = struct{}{}
	return len(of[t])
}

// Remove ends what Add began, and returns what Add does.
func (h *Hub) Remove(c Subscriber, t Topic, name string) int {
	h.catchUp()
	h.mu.Lock()
	defer h.mu.Unlock()
	of := h.byConn[c]
	if of == nil {
		return 0
	}
	h.drop(c, t, name)
	delete(of[t], name)
	if len(of[Channels])+len(of[Patterns])+len(of[ShardChannels]) == 0 {
		h.forget(c)
	}
	return len(of[t])
}

// forget ends a listener, with mu held.
func (h *Hub) forget(c Subscriber) {
	delete(h.byConn, c)
	h.anySubscribers.Store(len(h.byConn) > 0)
	if wantsAllKeyEvents(c) {
		h.allKeyEventSubscribers.Add(-1)
	}
}

// AnyWantsAllKeyEvents reports whether wantsAllKeyEvents holds for any subscriber.
func (h *Hub) AnyWantsAllKeyEvents() bool { return h.allKeyEventSubscribers.Load() > 0 }

// Leave ends all that c listens to.
func (h *Hub) Leave(c Subscriber) {
	h.mu.Lock()
	defer h.mu.Unlock()
	of := h.byConn[c]
	if of == nil {
		return
	}
	h.forget(c)
	for t := range topics {
		for name := range of[t] {
			h.drop(c, t, name)
		}
	}
}

// drop takes c out of byName. It must be called with mu held.
func (h *Hub) drop(c Subscriber, t Topic, name string) {
	all := h.byName[t][name]
	if delete(all, c); len(all) == 0 {
		delete(h.byName[t], name)
	}
}

// Names returns what c listens to.
func (h *Hub) Names(c Subscriber, t Topic) []string {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if of := h.byConn[c]; of != nil {
		return slices.Collect(maps.Keys(of[t]))
	}
	return nil
}

// IsSubscribed tells whether c listens to anything.
func (h *Hub) IsSubscribed(c Subscriber) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.byConn[c] != nil
}

// Active returns the subscribed names of a topic for which match is true.
func (h *Hub) Active(t Topic, match func(name string) bool) []string {
	h.mu.RLock()
	all := slices.Collect(maps.Keys(h.byName[t]))
	h.mu.RUnlock()
	return slices.DeleteFunc(all, func(name string) bool { return !match(name) }) // which may take long
}

// Count returns how many clients listen to a name.
func (h *Hub) Count(t Topic, name string) int {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return len(h.byName[t][name])
}

// CountReceivers returns the number of deliveries that Publish would make now.
func (h *Hub) CountReceivers(t Topic, channel []byte) int {
	h.mu.RLock()
	defer h.mu.RUnlock()
	n := len(h.byName[t][string(channel)])
	if t == Channels {
		for pattern, to := range h.byName[Patterns] {
			if command.Match([]byte(pattern), channel) {
				n += len(to)
			}
		}
	}
	return n
}

// Size returns the number of subscribed names of a topic.
func (h *Hub) Size(t Topic) int {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return len(h.byName[t])
}

// Publish delivers a message to all matching subscribers, after earlier key events, and returns the number of
// deliveries. delayed reports that a subscriber has many unread messages.
func (h *Hub) Publish(t Topic, channel, message []byte) (heard int, delayed bool) {
	h.catchUp()
	return h.deliver(t, channel, message, false)
}

// deliver is Tell; elsewhere is that of KeyChange.
func (h *Hub) deliver(t Topic, channel, message []byte, elsewhere bool) (heard int, delayed bool) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	sentinelEvent := t == Channels && IsSentinelChannel(channel)
	send := func(to map[Subscriber]struct{}, words ...[]byte) {
		if len(to) == 0 {
			return
		}
		r := kv.Reply{Kind: kv.Push}
		for _, w := range words {
			r.Elems = append(r.Elems, kv.BulkReply(w))
		}
		var encoded [4]*budget.Message // by version of the protocol
		for c := range to {
			if elsewhere && !wantsAllKeyEvents(c) || sentinelEvent && !wantsSentinelEvents(c) {
				continue
			}
			version := c.Protocol()
			if encoded[version] == nil {
				encoded[version] = &budget.Message{Bytes: resp.AppendReply(nil, &r, version)}
			}
			c.Push(encoded[version])
			delayed = delayed || encoded[version].Delayed
		}
		heard += len(to)
	}
	kind := "message"
	if t == ShardChannels {
		kind = "smessage"
	}
	send(h.byName[t][string(channel)], []byte(kind), channel, message)
	if t == Channels {
		for pattern, to := range h.byName[Patterns] {
			if h.backlog.tooLong() {
				for c := range to {
					c.Expel()
				}
				continue
			}
			if command.Match([]byte(pattern), channel) {
				send(entitled(to, pattern, channel), []byte("pmessage"), []byte(pattern), channel, message)
			}
		}
	}
	return heard, delayed
}

// MayKeepSubscriptions reports whether u is permitted all subscriptions of c.
func (h *Hub) MayKeepSubscriptions(c Subscriber, u *access.User) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	of := h.byConn[c]
	if of == nil {
		return true
	}
	for t := range topics {
		for what := range of[t] {
			if !u.May(access.Read) || !MaySubscribe(u, t, []byte(what)) {
				return false
			}
		}
	}
	return true
}
