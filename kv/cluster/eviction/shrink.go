package eviction

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// A full node may be a follower of groups whose leaders have room. It therefore sends each leader a target size. A
// group has the same size on every replica that has caught up, so the request is idempotent: if several nodes send it,
// keys are evicted once. A replica that lags must not ask: an empty learner would have the whole group evicted.

// shrinkable returns the data groups that this node leads, and those whose replica here has just caught up.
func (e *Evictor) shrinkable(ctx context.Context) []*group.Group {
	return slices.DeleteFunc(calls.FanOut(e.Cluster.Groups(), func(g *group.Group) *group.Group {
		if g.ID() != shard.Controller && (g.Serving() || e.leader(g.ID()) != "" && e.catchUp(ctx, g)) {
			return g
		}
		return nil
	}), func(g *group.Group) bool { return g == nil })
}

// lag is the last failure of catchUp.
type lag struct {
	applied uint64
	at      time.Time
}

// lagBackoff is how long a replica that makes no progress is not waited for again, since the wait delays all evictions.
const lagBackoff = 5 * time.Second

// catchUp waits until a follower has all committed entries, and reports whether it has.
func (e *Evictor) catchUp(ctx context.Context, g *group.Group) bool {
	stored, _ := e.lagging.Load(g.ID())
	if last, ok := stored.(lag); ok && last.applied == g.State().Applied() && time.Since(last.at) < lagBackoff {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, waitTimeout/2)
	defer cancel()
	if g.ReadIndex(ctx, group.Linearizable) != nil {
		e.lagging.Store(g.ID(), lag{g.State().Applied(), time.Now()})
		return false
	}
	return true
}

// shrink evicts keys until the group's state takes at most limit bytes. It reports whether any memory was freed.
func (e *Evictor) shrink(ctx context.Context, g *group.Group, limit int64) (gone bool) {
	if g.Serving() {
		return e.shrinkAsLeader(ctx, g, limit)
	}
	peer := e.leader(g.ID())
	if peer == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	request := binary.BigEndian.AppendUint32(nil, g.ID())
	answer, err := e.Cluster.Transport.Spread(ctx, peer, calls.Evict, binary.BigEndian.AppendUint64(request, uint64(limit)))
	if err != nil || len(answer) != 8 {
		e.failedAt.Store(peer, time.Now())
		return false
	}
	before := g.State().Memory()
	return g.State().WaitApplied(ctx, binary.BigEndian.Uint64(answer)) == nil && g.State().Memory() < before
}

// leader returns the peer address of the node that leads a group elsewhere, or "" if it cannot be asked now.
func (e *Evictor) leader(id uint32) string {
	peer := e.Cluster.PeerOf(e.Cluster.LeaderOf(id))
	if peer == e.Cluster.Peer || e.failedWithin(peer, leaderBackoff) {
		return ""
	}
	return peer
}

// failedWithin reports whether an RPC to peer has failed recently.
func (e *Evictor) failedWithin(peer string, lately time.Duration) bool {
	at, was := e.failedAt.Load(peer)
	return was && time.Since(at.(time.Time)) < lately
}

// shrinkAsLeader is shrink for a group that this node leads.
func (e *Evictor) shrinkAsLeader(ctx context.Context, g *group.Group, limit int64) (gone bool) {
	lock, _ := e.groupLocks.LoadOrStore(g.ID(), make(chan struct{}, 1))
	turn := lock.(chan struct{})
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return false
	}
	for ctx.Err() == nil && g.Serving() && g.Level() >= agreed.VersionsLevel {
		r := &batch{Evictor: e, group: g, policy: e.Policy(), bytes: min(g.State().Memory()-limit, maxBatchFreed)}
		if r.bytes <= 0 || !r.policy.evicts() {
			break
		}
		if !freeDeletedCollections(g) && (!r.propose(ctx) || r.wait() == 0) {
			break
		}
		gone = true
	}
	return gone
}

// freeDeletedCollections proposes an empty entry, which continues the lazy freeing of deleted collections. They count
// as used memory until then. It returns false if nothing was freed.
func freeDeletedCollections(g *group.Group) bool {
	var waiting bool
	g.ViewIgnoringLocks(func(st *store.Store) { waiting = st.Freeing() })
	if !waiting {
		return false
	}
	before, tick := g.State().Applied(), group.NewProposal()
	g.Propose(tick)
	tick.Wait()
	return g.State().Applied() > before
}

// ServeShrink handles the RPC of shrink. It returns the applied index after the eviction.
func (e *Evictor) ServeShrink(ctx context.Context, request []byte) ([]byte, error) {
	if len(request) != 12 {
		return nil, errors.New("malformed eviction request: want 12 bytes")
	}
	g := e.Cluster.Group(binary.BigEndian.Uint32(request))
	if g == nil || !g.Serving() {
		return nil, kv.ErrNoLeader
	}
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout/2)
	defer cancel()
	if e.shrinkAsLeader(ctx, g, int64(binary.BigEndian.Uint64(request[4:]))) {
		g.Publish()
	}
	return binary.BigEndian.AppendUint64(nil, g.State().Applied()), nil
}
