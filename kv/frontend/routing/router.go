package routing

import (
	"context"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/timing"
	"raftkv/shard"
)

const (
	// HandoverTimeout bounds how long a command waits for a slot migration or a leadership transfer. Both take
	// milliseconds unless something fails.
	HandoverTimeout = 3 * time.Second
	// BeginTimeout replaces it while the route is NotBegun. It is shorter than an attempt of the Go client, which would otherwise
	// miss the refusal, and report a write as uncertain.
	BeginTimeout = 2500 * time.Millisecond
	// PollInterval is how often routes are checked meanwhile: there is no notification when another node becomes
	// leader.
	PollInterval = 5 * time.Millisecond
)

// Table maps slots to routes. A slot argument may carry the flag shard.Several. Its methods may be called from any
// goroutine.
type Table interface {
	// Route returns the current route of slot.
	Route(slot uint16) Route
	// Changed returns a channel that closes at the next possible change of routes.
	Changed() <-chan struct{}
	// Undivided reports whether one group owns all slots, which permits cross-slot commands. It is on the hot path.
	Undivided() bool
}

// Router resolves slots for the clients of one address. Its methods may be called from any goroutine.
type Router struct {
	table Table
	addr  string          // as clients know it, host:port
	ctx   context.Context // ends all waits
}

// New returns a router for the clients of an address. The end of ctx ends all waits.
func New(ctx context.Context, table Table, addr string) *Router {
	return &Router{table: table, addr: addr, ctx: ctx}
}

// Undivided reports whether one group owns all slots, which permits cross-slot commands.
func (r *Router) Undivided() bool { return r.table.Undivided() }

// Resolve returns the route of a slot. It waits out a handover, so that clients see a pause instead of an error.
func (r *Router) Resolve(slot uint16) Route {
	route := r.lookup(slot)
	if !route.Moving {
		return route
	}
	timer, look := time.NewTimer(HandoverTimeout), time.NewTicker(PollInterval)
	defer timer.Stop()
	defer look.Stop()
	for began := time.Now(); ; {
		changed := r.table.Changed()
		if route = r.lookup(slot); !route.Moving || route.NotBegun && time.Since(began) >= BeginTimeout {
			return route
		}
		select {
		case <-changed:
		case <-look.C:
		case <-timer.C:
			return route
		case <-r.ctx.Done():
			return route
		}
	}
}

// lookup returns the current route of a slot. Leadership can change between reading the route and reading the leader's
// address; it then retries instead of reporting that there is no leader.
func (r *Router) lookup(slot uint16) (route Route) {
	if slot >= shard.Slots && !r.table.Undivided() {
		return Route{}
	}
	addr := ""
	for range 3 { // more elections cannot finish in this time
		if route = r.table.Route(slot); route.Moving || route.Leader || route.LeaderAddr == nil {
			return route
		}
		if addr = route.LeaderAddr(); addr != "" && addr != r.addr {
			break
		}
	}
	route.LeaderAddr = func() string { return addr }
	return route
}

// UntilServed runs execute with the group that serves slot, and retries while the reply is Retryable. If the slot is
// not served on this node, it returns a redirect.
func (r *Router) UntilServed(slot uint16, execute func(Group) kv.Reply) kv.Reply {
	for until := time.Now().Add(HandoverTimeout); ; {
		route := r.Resolve(slot)
		if !route.Leader {
			return r.Redirect(route, slot).Reply()
		}
		reply := execute(route.Group)
		if !Retryable(&reply) || time.Now().After(until) || r.ctx.Err() != nil {
			return reply
		}
		if !unserved(&reply) { // the routes lag behind the group's view of its leader
			timing.Pause(r.ctx, PollInterval)
		}
	}
}

// Redirect says where a command for slot should go.
func (r *Router) Redirect(route Route, slot uint16) kv.ReplyError {
	if slot >= shard.Slots && !r.table.Undivided() {
		return kv.ErrCrossSlot
	}
	if route.Remote != nil {
		return ErrUndelivered
	}
	if route.LeaderAddr == nil {
		return kv.ErrUnserved
	}
	addr := route.LeaderAddr()
	if addr == "" || addr == r.addr {
		return kv.ErrNoLeader
	}
	return kv.Moved(shard.First(slot), addr)
}

// Retryable reports whether r is a definite error caused by a routing change: the slot has moved or is locked, the
// replica is not the leader or not ready, or it is closing.
func Retryable(r *kv.Reply) bool { return r.Kind == kv.Error && retryable(r) }

func retryable(r *kv.Reply) bool {
	err := kv.ReplyError(r.Str)
	return err == kv.ErrUnserved || err == kv.ErrNoLeader || err == kv.ErrNotReady || err == kv.ErrClosing || err == kv.ErrLocked
}

func unserved(r *kv.Reply) bool { return kv.ReplyError(r.Str) == kv.ErrUnserved }
