package group

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/fsm"
)

// Key leases prevent starvation. Scripts use optimistic concurrency control, so a script whose keys are written
// constantly through other nodes could retry for ever. Its node then takes a lease on those keys, and the leader defers
// conflicting writes from other nodes until the lease ends. Invariants:
//
//   - A lease is only an optimization. It exists in the leader's memory alone, and may be refused or expire at any
//     time. Correctness comes from validating the script's reads when its entry is applied.
//   - A lease expires after ttl, because its holder may have crashed. It also ends when the leader stops serving (Group.serve).
//   - A group has at most one lease at a time. Two could deadlock: a node forwards no batch behind an overdue one, so each
//     holder's commit could be queued behind a write that waits for the other's lease.

// keyLease is the leader's state of a group's lease.
type keyLease struct {
	slot    chan struct{} // semaphore of capacity 1: full while the lease is held
	ttl     time.Duration // the longest time for which it is held
	held    atomic.Bool   // read by every write, without mu
	lastSeq atomic.Uint64 // sequence number of the last lease that this node has taken as leader

	mu      sync.Mutex
	owner   uint64 // forward.Request.Sender of the holder; 0: this node
	seq     uint64
	keys    map[string]bool
	waiting []*Proposal
	expiry  *time.Timer
}

// LeaseKeys defers writes to keys from other nodes until release is called or the lease expires. Both calls may block.
// It is best effort and reports no failure: callers must still validate that the keys are unchanged.
func (g *Group) LeaseKeys(ctx context.Context, keys [][]byte) (release func()) {
	seq := g.lease.lastSeq.Add(1)
	_ = g.acquireLease(ctx, 0, seq, keys)
	return func() { g.releaseLease(0, seq) }
}

// serveLease handles forward.CallLeaseKeys.
func (g *Group) serveLease(ctx context.Context, payload []byte) error {
	lease, err := forward.DecodeLease(payload)
	if err != nil {
		return err
	}
	if lease.Keys == nil {
		g.releaseLease(lease.Sender, lease.Seq)
		return nil
	}
	return g.acquireLease(ctx, lease.Sender, lease.Seq, lease.Keys)
}

func (g *Group) acquireLease(ctx context.Context, owner, seq uint64, keys [][]byte) error {
	if !g.Serving() {
		return g.whyNotServing()
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	r := &g.lease
	select {
	case r.slot <- struct{}{}:
	case <-ctx.Done():
		return kv.ErrBusy
	}
	r.mu.Lock()
	r.owner, r.seq, r.keys = owner, seq, make(map[string]bool, len(keys))
	for _, key := range keys {
		r.keys[string(key)] = true
	}
	r.held.Store(true)
	r.expiry = time.AfterFunc(r.ttl, func() { g.releaseLease(owner, seq) })
	r.mu.Unlock()
	if !g.Serving() { // checked after held is set, so either this or Group.serve ends the lease
		g.releaseLease(owner, seq)
		return g.whyNotServing()
	}
	if err := g.tick(ctx); err != "" { // a barrier: wait for the writes that were queued before the lease
		return err
	}
	return nil
}

// releaseLease ends the given lease, if it is still held, and proposes the deferred writes.
func (g *Group) releaseLease(owner, seq uint64) {
	r := &g.lease
	r.mu.Lock()
	if !r.held.Load() || r.owner != owner || r.seq != seq {
		r.mu.Unlock()
		return
	}
	r.expiry.Stop()
	r.held.Store(false)
	waiting := r.waiting
	r.waiting = nil
	r.mu.Unlock()
	<-r.slot
	g.proposer.propose(waiting...)
}

// holder identifies the current or most recent lease.
func (r *keyLease) holder() (owner, seq uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.owner, r.seq
}

// deferConflicting holds back the proposals of other nodes that write a leased key, and returns the rest.
func (r *keyLease) deferConflicting(proposals []*Proposal) (now []*Proposal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range proposals {
		if r.held.Load() && p.forwardedBy != r.owner && p.kind == 0 && p.writes(r.keys) {
			r.waiting = append(r.waiting, p)
		} else {
			now = append(now, p)
		}
	}
	return now
}

// writes reports whether p may write one of keys.
func (p *Proposal) writes(keys map[string]bool) (found bool) {
	var look func(args [][]byte)
	look = func(args [][]byte) {
		if command.Is(args[0], command.ExecName) {
			_, commands, _ := command.DecodeExec(args)
			for _, inner := range commands {
				look(inner)
			}
		} else if spec := command.Lookup(args[0]); spec != nil && spec.Write() {
			found = found || slices.ContainsFunc(command.Touched(nil, spec, args), func(key []byte) bool { return keys[string(key)] })
		}
	}
	_ = fsm.EachCommand(p.Commands, look)
	return found
}
