package transport

import (
	"sync"

	"github.com/hashicorp/raft"
)

// loadingState tracks the replicas that could not serve clients as leaders yet. The flag is part of each response to an append,
// so a leader never hears a restarted follower without it.
type loadingState struct {
	own func() bool // nil: never

	mu    sync.Mutex
	peers map[raft.ServerID]bool
}

// SetLoading sets the function that reports whether this replica is loading. It must not block, and must be set before raft starts.
func (g *Group) SetLoading(loading func() bool) { g.loading.own = loading }

// PeerLoading reports whether a follower was loading at its last response.
func (g *Group) PeerLoading(peer raft.ServerID) bool {
	g.loading.mu.Lock()
	defer g.loading.mu.Unlock()
	return g.loading.peers[peer]
}

func (l *loadingState) record(peer raft.ServerID, loading bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !loading {
		delete(l.peers, peer)
		return
	}
	if l.peers == nil {
		l.peers = make(map[raft.ServerID]bool)
	}
	l.peers[peer] = true
}
