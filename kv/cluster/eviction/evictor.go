package eviction

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
)

// Limit bounds the states of a node's groups.
type Limit struct {
	Bytes int64 // 0: no limit
	// Derived says that the limit follows from the container's. It evicts nothing, whatever the policy, because nobody has chosen
	// to lose keys at that size. The node still evicts as a leader for followers that have a limit of their own.
	Derived bool
}

// Options are the dependencies of an Evictor.
type Options struct {
	Cluster *view.View
	Limit   func() Limit
	Policy  func() Policy
	// OnEvicted is called with the number of keys that a batch evicted.
	OnEvicted func(group uint32, keys int)
}

// Evictor enforces one node's memory limit. It is safe for concurrent use.
type Evictor struct {
	Options
	// TrackAccess is true while replicas must track key accesses.
	TrackAccess atomic.Bool
	// Headroom is the store.Headroom that the limit leaves to all replicas.
	Headroom atomic.Int64

	evicted    atomic.Int64
	wake       chan struct{} // signals that the limit may be exceeded
	failedAt   sync.Map      // peer address -> time of its last failed RPC
	lagging    sync.Map      // group -> lag
	groupLocks sync.Map      // group -> channel of one element that serializes its evictions
}

// New returns the Evictor of a node. Run does the work.
func New(o Options) *Evictor {
	return &Evictor{Options: o, wake: make(chan struct{}, 1)}
}

// Author marks a proposal as an eviction, so that subscribers can be notified of the reason.
type Author struct{}

// lowWaterMargin returns how many bytes below the limit eviction starts, so that writers rarely wait. An entry has at
// most 2 MiB, unless a single command is larger.
func lowWaterMargin(limit int64) int64 { return min(limit/16, 16<<20) }

// Memory returns how many bytes the states of all groups take here, by estimate.
func Memory(cluster *view.View) (total int64) {
	for _, g := range cluster.Groups() {
		total += g.State().Footprint()
	}
	return total
}

// Evicted returns the number of keys that this node has evicted.
func (e *Evictor) Evicted() int64 { return e.evicted.Load() }

// FreeMemory returns how many bytes a write may add. It is negative beyond the limit. If keys can be evicted to make
// room, it is the limit itself.
func (e *Evictor) FreeMemory() int64 {
	switch limit := e.Limit().Bytes; {
	case limit <= 0:
		return math.MaxInt64 / 2
	case e.CanEvict():
		return limit
	default:
		return limit - Memory(e.Cluster)
	}
}

// Room returns how many bytes the node can take before it evicts keys or refuses writes, or nil if it has no limit.
func (e *Evictor) Room() *int64 {
	limit := e.Limit().Bytes
	if limit <= 0 {
		return nil
	}
	if e.CanEvict() {
		limit -= lowWaterMargin(limit)
	}
	return new(max(limit-Memory(e.Cluster), 0))
}

// MoveBudget returns how many bytes the balancer may be moving to this node at a time, or nil if it has no limit. Half of the
// room is left for clients and for errors of the estimate. A cache is always full, so it may evict a fiftieth of its limit.
func (e *Evictor) MoveBudget() *int64 {
	room := e.Room()
	if room == nil {
		return nil
	}
	if e.CanEvict() {
		return new(max(*room/2, e.Limit().Bytes/50))
	}
	return new(*room / 2)
}

// GrowthBudget is MoveBudget for keys that the node has no copy of yet. All such moves together leave a fifth of the limit free.
// Only half of the rest is offered, because the balancer may plan twice with one report. A cache is always full, so it may evict
// a thousandth of its limit, which is enough for a few hot slots.
func (e *Evictor) GrowthBudget() *int64 {
	limit, least := e.Limit().Bytes, int64(0)
	if limit <= 0 {
		return nil
	}
	if e.CanEvict() {
		least = limit / 1000
	}
	return new(max((limit-limit/5-Memory(e.Cluster))/2, least))
}

// excess returns the number of bytes to evict.
func (e *Evictor) excess() int64 {
	limit := e.Limit()
	if limit.Bytes <= 0 || limit.Derived {
		return 0
	}
	return Memory(e.Cluster) - (limit.Bytes - lowWaterMargin(limit.Bytes))
}

// The manual promises that a container of one and a half times the limit is enough. Go's heap gets
// nine tenths of that, and needs room for garbage: so the stores may take six fifths of the limit,
// less what the rest of the node needs.
const (
	otherMemory = 40 << 20
	minHeadroom = 16 // percent; less would cost too much compaction
)

// headroom returns the store.Headroom for the memory that is in use now.
func (e *Evictor) headroom() int64 {
	limit := e.Limit().Bytes
	if limit <= 0 {
		return 0
	}
	records := 1.0
	for _, g := range e.Cluster.Groups() {
		records += float64(g.State().Memory())
	}
	percent := 100 * (float64(limit)*6/5 - otherMemory - records) / records
	return int64(min(max(percent, minHeadroom), float64(store.AmpleHeadroom)))
}

// Check must be called after each applied entry, which may have changed the memory use or the policy. It does not
// block.
func (e *Evictor) Check() {
	if h := e.headroom(); e.Headroom.Load() != h {
		e.Headroom.Store(h)
	}
	evicts := e.Limit().Bytes > 0 && e.Policy().evicts()
	if e.TrackAccess.Load() != evicts {
		e.TrackAccess.Store(evicts)
	}
	if !evicts || e.excess() <= 0 {
		return
	}
	select {
	case e.wake <- struct{}{}:
	default:
	}
}

const (
	// waitTimeout bounds how long a writer waits for room.
	waitTimeout = 2 * time.Second
	// waitPollInterval is how often a waiting writer checks.
	waitPollInterval = time.Millisecond
)

// Run evicts keys as needed until ctx ends.
func (e *Evictor) Run(ctx context.Context) {
	for {
		select {
		case <-e.wake:
			e.evictToLowWater(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// evictToLowWater evicts a little more than the excess, so that the next write does not trigger eviction again. Every
// local group contributes in proportion to its size, wherever its leader is.
func (e *Evictor) evictToLowWater(ctx context.Context) {
	for e.excess() > 0 && ctx.Err() == nil && e.Policy().evicts() {
		groups := e.shrinkable(ctx)
		if e.excess() <= 0 {
			return // the replicas have caught up with evictions of other nodes
		}
		excess := float64(e.excess() + lowWaterMargin(e.Limit().Bytes)/8)
		var total, footprint, keys int64
		for _, g := range groups {
			total += g.State().Memory()
			footprint += g.State().Footprint()
			keys += g.State().Keys()
		}
		excess *= float64(total) / float64(max(footprint, 1)) // groups shrink by Memory, which all releases agree on
		if float64(total) <= max(excess, 0) {
			return // the other groups alone exceed the limit, so emptying these would not help
		}
		// If a share is less than a key, each group would give a whole key where one is enough.
		if excess*float64(keys) < float64(total)*float64(len(groups)) {
			if g := pickByMemory(groups, total); e.shrink(ctx, g, max(g.State().Memory()-int64(excess), 0)) {
				continue
			}
		}
		freed := calls.FanOut(groups, func(g *group.Group) bool {
			size := g.State().Memory()
			return e.shrink(ctx, g, size-int64(excess*float64(size)/float64(total)))
		})
		if !slices.Contains(freed, true) {
			return // the next applied entry retries
		}
	}
}

// pickByMemory returns one of the groups, which take total bytes, with a probability by its memory.
func pickByMemory(groups []*group.Group, total int64) *group.Group {
	at := rand.Int64N(total)
	for _, g := range groups {
		if at -= g.State().Memory(); at < 0 {
			return g
		}
	}
	return groups[0] // they have shrunk meanwhile
}

// WaitForRoom applies backpressure to a writer: it waits until memory use is within the limit. It returns false if
// nothing can be evicted or the wait times out.
func (e *Evictor) WaitForRoom(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	for {
		limit := e.Limit().Bytes
		switch {
		case limit <= 0 || Memory(e.Cluster) <= limit:
			return true
		case !e.CanEvict():
			return false
		}
		e.Check()
		if timing.Pause(ctx, waitPollInterval); ctx.Err() != nil {
			return false
		}
	}
}

// CanEvict reports whether the limit and the policy permit evicting any existing key.
func (e *Evictor) CanEvict() bool {
	policy := e.Policy()
	if !policy.evicts() || e.Limit().Derived {
		return false
	}
	for _, g := range e.Cluster.Groups() {
		if g.State().Keys() > 0 && (!policy.volatileOnly() || g.State().Expiring() > 0) {
			return true
		}
	}
	return false
}
