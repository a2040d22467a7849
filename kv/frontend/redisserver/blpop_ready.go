package redisserver

import (
	"bytes"
	"sync/atomic"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
)

// While a queue has a backlog, its blocking pops need not wait. They go into the turn's proposal like any write, and so stay
// on the event loop. A pop that has missed its element after all starts over in blpop.go. Invariants:
//
//   - Such a pop is the only step of its turn, so no later command passes it, and Proposal.Valid concerns nothing else.
//   - It passes no waiting client: each waiter of its keys has already proposed its own pop.
//   - It has no place in a wait queue, so it should not miss: the key has more elements than there are pops in flight.

// readyPops counts these pops while they are in flight. Slots share counters, which only sends some pops the longer way.
type readyPops [256]atomic.Int32

func (p *readyPops) of(slot uint16) *atomic.Int32 { return &p[int(slot)%len(p)] }

// addPop adds a blocking pop to an empty turn if this node leads the group and has an element. It never blocks.
func (t *turn) addPop(cmd command.Parsed, raw []byte) bool {
	c, s := t.conn, t.conn.server
	if !c.isAlone() || c.proxy != nil || cmd.Spec.ReadsStreams() {
		return false
	}
	g, class := c.groupToShare(cmd.Slot), waitClassOf(cmd)
	if _, err := command.BlockTimeout(cmd.Spec, cmd.Args); err != "" || g == nil || !g.Serving() { // for followers see tryPop
		return false
	}
	if s.admit(cmd) != "" || tooEarly(g, cmd, true) != "" || s.txns.Locked(cmd) {
		return false
	}
	var found availability
	g.View(func(st *store.Store) { found = checkAvailability(st, class.Kind, cmd, false) })
	ready := s.readyPops.of(cmd.Slot)
	waiters, allProposed := s.opts.Blocked.Waiters(class, cmd.Sources())
	if !allProposed || found.count <= waiters+int(ready.Load()) || !t.write(g, cmd, raw) {
		return false
	}
	ready.Add(1)
	t.pop, t.runs[0].proposal.Valid = ready, c.isConnected
	return true
}

func (c *conn) isConnected() bool { return !c.left() }

// missedPop reports whether the turn is a pop that has had no effect, and must wait or go elsewhere.
func (t *turn) missedPop() bool {
	if t.pop == nil {
		return false
	}
	r := t.steps[0].reply()
	return r.Kind == kv.Nil || r.Kind == kv.NilArray || routing.Retryable(r) || t.conn.needsCoordinator(r)
}

// repeatPop serves the turn's pop as one that may have to wait.
func (t *turn) repeatPop() {
	s := &t.steps[0]
	cmd, raw := s.spec.Parse(cloned(s.args(nil))), bytes.Clone(s.raw())
	t.clear()
	t.conn.block(cmd, raw)
}
