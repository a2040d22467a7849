package eviction

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/probe"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

const (
	// maxBatchKeys and maxBatchBytes bound one proposal, and so the time for which it delays other commands.
	maxBatchKeys  = 1024
	maxBatchBytes = 256 << 10
	// maxBatchFreed bounds the memory that one proposal frees, and so the time spent measuring collections.
	maxBatchFreed = 16 << 20
	// samplesPerKey is the number of keys sampled for each victim. Redis's default is 5.
	samplesPerKey = 8
	// usageTimeout bounds the RPC for access data. A peer that fails it is skipped for peerBackoff.
	usageTimeout = 100 * time.Millisecond
	peerBackoff  = 5 * time.Second
	// leaderBackoff is how long a leader is skipped after a failed RPC. It is short because there may be a new leader.
	leaderBackoff = 500 * time.Millisecond
)

// batch is one proposal that evicts keys of one group.
type batch struct {
	*Evictor
	group    *group.Group
	policy   Policy
	bytes    int64 // still to free
	proposal *group.Proposal
}

// propose chooses victims and proposes their deletion. It returns false if there are none.
func (r *batch) propose(ctx context.Context) bool {
	state := r.group.State()
	keys := max(state.Keys(), 1)
	wanted := int(min(float64(r.bytes)*float64(keys)/float64(max(state.Memory(), 1))+1, maxBatchKeys))
	spots := r.sample(ctx, wanted)
	r.proposal = group.NewProposal()
	r.proposal.Author = Author{}
	seen := make(map[uint64]bool, len(spots))
	var order []byte
	var moving []shard.Range
	for _, m := range state.Migrations() {
		moving = append(moving, m.Slots...)
	}
	r.group.ViewIgnoringLocks(func(st *store.Store) {
		for _, spot := range spots {
			if seen[spot.Position] {
				continue
			}
			seen[spot.Position] = true
			st.At(spot.Position, func(key []byte, it store.Item) {
				if r.bytes <= 0 || len(r.proposal.Ends) >= maxBatchKeys || len(r.proposal.Commands) >= maxBatchBytes {
					return
				}
				slot := shard.Slot(key)
				freed := bytesFreed(st, key, it, r.bytes, slices.ContainsFunc(moving, func(m shard.Range) bool { return m.Contains(slot) }))
				if freed <= 0 {
					return
				}
				// A key that is written meanwhile has another version, and stays.
				order = resp.AppendCommand(order[:0], "RAFTKV.DELIFVERSION", string(key), strconv.FormatUint(it.Version, 10))
				r.proposal.Add(order)
				r.bytes -= freed
			})
		}
	})
	if len(r.proposal.Ends) == 0 {
		return false
	}
	r.group.Propose(r.proposal)
	return true
}

// bytesFreed returns the memory that deleting a key frees; it stops measuring at enough. While the key's slot migrates,
// the store keeps a tombstone with a digest in place of the value.
func bytesFreed(st *store.Store, key []byte, it store.Item, enough int64, moving bool) int64 {
	freed := st.Size(key, it, enough)
	if moving {
		freed -= store.Cost(key, store.Item{Value: make([]byte, 8)})
	}
	return freed
}

// wait waits for the proposal and returns the number of evicted keys.
func (r *batch) wait() (gone int) {
	r.proposal.Wait()
	for i := range r.proposal.Replies {
		if reply := &r.proposal.Replies[i]; reply.Kind == kv.Int && reply.Int == 1 {
			gone++
		}
	}
	r.evicted.Add(int64(gone))
	probe.Reached(probe.KeysEvicted)
	r.OnEvicted(r.group.ID(), gone)
	return gone
}

// sample returns the victims, best first. It may return more than wanted, because samples can repeat.
func (r *batch) sample(ctx context.Context, wanted int) (spots []store.Candidate) {
	rng := rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	many := wanted * samplesPerKey
	if !r.policy.needsAccessStats() {
		many = wanted * 2
	}
	clock := int64(0)
	r.group.ViewIgnoringLocks(func(st *store.Store) {
		clock = st.Clock()
		switch {
		case r.policy == "volatile-ttl":
			spots = st.ExpiringNext(wanted, nil)
		case r.policy.volatileOnly():
			spots = st.SampleExpiring(rng, many, nil)
		default:
			spots = st.Sample(rng, many, nil)
		}
	})
	if r.policy.needsAccessStats() {
		r.mergePeerUsage(ctx, spots, clock)
		r.policy.sortCandidates(spots, clock)
		spots = spots[:min(2*wanted, len(spots))]
	}
	return spots
}

// mergePeerUsage merges the other replicas' access data into spots. Unreachable replicas are ignored.
func (r *batch) mergePeerUsage(ctx context.Context, spots []store.Candidate, clock int64) {
	ctx, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	question := binary.BigEndian.AppendUint32(nil, r.group.ID())
	for _, s := range spots {
		question = binary.BigEndian.AppendUint64(question, s.Position)
	}
	// A peer that is skipped must not count as failed again, or its backoff would never end.
	peers := slices.DeleteFunc(r.Cluster.ReplicaPeers(r.group.ID()), func(peer string) bool { return r.failedWithin(peer, peerBackoff) })
	answers := calls.FanOut(peers, func(peer string) []byte {
		answer, _ := r.Cluster.Transport.Spread(ctx, peer, calls.KeyUsage, question)
		return answer
	})
	for i, answer := range answers {
		if len(answer) != 4*len(spots) {
			r.failedAt.Store(peers[i], time.Now())
			continue
		}
		for n := range spots {
			spots[n].Access = spots[n].Access.Merge(store.AccessStats(binary.BigEndian.Uint32(answer[4*n:])), clock)
		}
	}
}

// ServeKeyUsage handles the RPC of mergePeerUsage.
func (e *Evictor) ServeKeyUsage(question []byte) ([]byte, error) {
	if len(question)%8 != 4 {
		return nil, errors.New("malformed request for LRU/LFU eviction statistics: expected a 4-byte header followed by 8-byte entries")
	}
	g := e.Cluster.Group(binary.BigEndian.Uint32(question))
	if g == nil {
		return nil, kv.ErrNoLeader
	}
	answer := make([]byte, 0, len(question)/2)
	g.ViewIgnoringLocks(func(st *store.Store) {
		for at := 4; at < len(question); at += 8 {
			answer = binary.BigEndian.AppendUint32(answer, uint32(st.AccessAt(binary.BigEndian.Uint64(question[at:]))))
		}
	})
	return answer, nil
}
