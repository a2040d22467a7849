package group

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/raftlog"
	"raftkv/kv/replication/transport"
)

// An entry that no quorum can store blocks all later ones, also deletes and the ticks that reads need. So the marks of free space hold
// for a quorum. Followers report their space in each answer to an append or heartbeat.
//
// Invariant: only a current report of a voter that the quorum needs refuses a write.
//
// The followers' reports of their space are coarse, so a large delete or a resolve step may still not fit there. A full leader resigns if a
// quorum of others has room, or if it refuses deletes that another voter could commit.

// spaceReports has the replica's own report, and on a leader those of the followers that lack space.
type spaceReports struct {
	own atomic.Uint64 // a transport.Space; measured elsewhere, because a heartbeat must not wait for the file system

	ledSince atomic.Pointer[time.Time]
	any      atomic.Bool // peers is not empty
	mu       sync.Mutex
	peers    map[raft.ServerID]transport.Space
}

func (g *Group) measureSpace() {
	space := transport.HasRoom
	if errors.Is(g.log.Writable(), raftlog.ErrFull) {
		space = transport.LowSpace
		if g.log.Storable() != nil || g.awaitsRetry() {
			space = transport.NoSpace
		}
	}
	g.space.own.Store(uint64(space))
}

// Space implements transport.Disk.
func (d disk) Space() transport.Space { return transport.Space(d.group.space.own.Load()) }

// PeerSpace implements transport.Disk.
func (d disk) PeerSpace(peer raft.ServerID, space transport.Space) {
	r := &d.group.space
	if space == transport.HasRoom && !r.any.Load() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if space == transport.HasRoom {
		delete(r.peers, peer)
	} else {
		r.peers[peer] = space
	}
	r.any.Store(len(r.peers) > 0)
}

// quorumSpace returns the space of the fullest follower in the best quorum of those that answer. It is cheap while all have room.
func (g *Group) quorumSpace() transport.Space {
	r := &g.space
	if !r.any.Load() || !g.Serving() {
		return transport.HasRoom
	}
	term, voters := g.raft.CurrentTerm(), g.otherVoters()
	silent := func(id raft.ServerID) bool {
		_, heard := g.acks.match(id, term)
		return time.Since(heard) > g.config.Timing.settling()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.peers, func(id raft.ServerID, _ transport.Space) bool { return silent(id) })
	r.any.Store(len(r.peers) > 0)
	spaces := []transport.Space{transport.HasRoom} // the leader checks its own disk
	for _, s := range voters {
		_, full := r.peers[s.ID]
		if full || !silent(s.ID) && g.stores(s.ID) {
			spaces = append(spaces, r.peers[s.ID])
		}
	}
	slices.Sort(spaces)
	if quorum := g.Quorum(); quorum <= len(spaces) {
		return spaces[quorum-1]
	}
	return transport.HasRoom // no quorum stores anything, and space is not the cause
}

// stores reports whether a follower takes entries. Otherwise its room is of no use.
func (g *Group) stores(id raft.ServerID) bool {
	return g.lagsAtMost(id, maxReplicaLag) || time.Since(g.acks.of(id).stored) < proposeTimeout
}

// awaitsFirstAnswers reports whether a follower with room may only not have answered this new leader yet.
func (g *Group) awaitsFirstAnswers() bool {
	since := g.space.ledSince.Load()
	return since == nil || time.Since(*since) < g.config.Timing.settling()
}
