package redisserver

import (
	"bytes"
	"sync/atomic"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
)

// While a queue has a backlog, its blocking pops need not wait. They go into the turn's proposal like any write, and stay on the
// event loop unless they need a read index. A pop that has missed its element after all starts over in blpop.go. Invariants:
//
//   - Such a pop is the only step of its turn, so no later command passes it, and Proposal.Valid concerns nothing else.
//   - Its keys have no waiters, so it passes none.
//   - It has no place in a wait queue, so it should not miss: the key has more elements than there are pops in flight, each
//     of which takes one.

// readyPops counts these pops while they are in flight. Slots share counters, which only sends some pops the longer way.
type readyPops [256]atomic.Int32

func (p *readyPops) of(slot uint16) *atomic.Int32 { return &p[int(slot)%len(p)] }

// addPop adds a blocking pop to an empty turn if the local replica has an element for it. It returns false if the pop must
// take the way of blpop.go, or would block.
func (t *turn) addPop(cmd command.Parsed, raw []byte) bool {
	c, s := t.conn, t.conn.server
	if !c.isAlone() || c.proxy != nil || cmd.Spec.ReadsStreams() || mostElementsOf(cmd) > 1 {
		return false
	}
	g := c.groupToShare(cmd.Slot)
	if _, err := command.BlockTimeout(cmd.Spec, cmd.Args); err != "" || g == nil {
		return false
	}
	// A pop that reaches the leader after a partition has healed loses its element. A move does not, so a hint is enough for it.
	needsIndex := !g.Serving() && (!cmd.Spec.Moves() || !g.InSync())
	if c.unfenced || needsIndex && c.inline || s.admit(cmd) != "" || tooEarly(g, cmd, true) != "" || s.txns.Locked(cmd) {
		return false
	}
	ready := s.readyPops.of(cmd.Slot)
	rank := int(ready.Add(1))
	mayPop := !s.opts.Blocked.HasWaiters(waitClassOf(cmd), cmd.Sources()) && elementsFor(g, cmd) >= rank
	var err error
	if mayPop && needsIndex { // clients that have begun to wait meanwhile come later
		err = g.ReadIndex(s.ctx, group.Linearizable)
		rank = min(rank, int(ready.Load())) // before the elements are counted: a pop that ends in between has taken one of them
		mayPop = err == nil && elementsFor(g, cmd) >= rank
	}
	if mayPop && t.write(g, cmd, raw) {
		if !t.pending() { // it was refused
			ready.Add(-1)
			return true
		}
		t.pop, t.runs[0].proposal.Valid = ready, c.mayStillPop
		s.Stats.Paths.AddPop.Add(1)
		return true
	}
	if ready.Add(-1); err == nil {
		return false
	}
	failure := routing.ErrorOf(err)
	return !routing.Retryable(new(failure.Reply())) && c.refuse(cmd.Spec, failure)
}

// elementsFor returns how many such pops the local state could serve.
func elementsFor(g routing.Group, cmd command.Parsed) (n int) {
	g.ViewIgnoringLocks(func(st *store.Store) {
		x, kind := &execute.Ctx{Store: st}, waitClassOf(cmd).Kind
		for keys := cmd.Sources(); n == 0 && len(keys) > 0; keys = keys[1:] {
			n = x.Len(keys[0], kind)
		}
	})
	return n
}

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
