// Package view is one node's view of the cluster: the newest shard map, the local replicas, the leaders of the other
// groups, and helpers for RPCs to them. kv/node keeps it up to date, and all other components read it.
package view

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/group"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
)

// View is one node's view of the cluster. The exported fields must be set before first use. It is safe for concurrent
// use.
type View struct {
	ID        func() string // the cluster's id; "" until the node is in one
	Self      string        // this node's id
	Peer      string        // its peer address
	Transport *transport.Transport
	Senders   forward.Senders // of the requests that this node forwards
	Log       *slog.Logger
	// Serve executes an RPC on this node.
	Serve func(ctx context.Context, method uint8, payload []byte) ([]byte, error)

	groups   atomic.Pointer[[]*group.Group] // sorted; replaced, never changed
	bulletin atomic.Pointer[reports.Bulletin]
	lost     atomic.Pointer[lost] // LookForLost's; replaced, never changed
	routes   routes
	fetched  atomic.Pointer[shard.Map] // the newest result of fetchMap

	pastLevel atomic.Int64 // the feature level of the last replica of group 0 that was removed
}

// emptyMap is the map of a node that has no replica of group 0 yet.
var emptyMap = new(shard.Map)

// Map returns the newest map that has come to this node.
func (c *View) Map() *shard.Map {
	g := c.Group(shard.Controller)
	if g == nil {
		return emptyMap
	}
	m := g.State().Map()
	if fetched := c.fetched.Load(); fetched != nil && fetched.Epoch > m.Epoch {
		return fetched
	}
	return m
}

// MapAt returns the map of an epoch, or the newest that this node has if epoch is 0.
func (c *View) MapAt(epoch uint64) (*shard.Map, error) {
	g := c.Group(shard.Controller)
	switch {
	case g == nil:
		return nil, calls.ErrStarting
	case epoch == 0:
		return c.Map(), nil
	case g.State().Map().Epoch < epoch && epoch <= c.Map().Epoch: // the newest map has come by fetchMap
		return c.fetchMapAt(epoch)
	}
	return g.State().MapAt(epoch)
}

// FeatureLevel returns the highest feature level that group 0 has had on this node since it started. A replica that
// replaces another starts empty, but a cluster's level never falls.
func (c *View) FeatureLevel() int {
	level := 0
	if g := c.Group(shard.Controller); g != nil { // before pastLevel, which Remove sets first
		level = g.Level()
	}
	return max(level, int(c.pastLevel.Load()))
}

// Groups returns the open local replicas, sorted by group. The caller must not modify the slice.
func (c *View) Groups() []*group.Group {
	if all := c.groups.Load(); all != nil {
		return *all
	}
	return nil
}

// Group returns this node's replica of a group, or nil.
func (c *View) Group(id uint32) *group.Group {
	for _, g := range c.Groups() {
		if g.ID() == id {
			return g
		}
	}
	return nil
}

// Add registers an open replica. Only one goroutine may call Add and Remove.
func (c *View) Add(g *group.Group) {
	groups := append(slices.Clone(c.Groups()), g)
	slices.SortFunc(groups, func(a, b *group.Group) int { return int(a.ID()) - int(b.ID()) })
	c.groups.Store(&groups)
}

// Remove unregisters a replica.
func (c *View) Remove(g *group.Group) {
	if g.ID() == shard.Controller {
		c.pastLevel.Store(int64(c.FeatureLevel()))
	}
	rest := slices.DeleteFunc(slices.Clone(c.Groups()), func(other *group.Group) bool { return other == g })
	c.groups.Store(&rest)
}

// Bulletin returns the controller's last reply to this node's report.
func (c *View) Bulletin() *reports.Bulletin {
	if told := c.bulletin.Load(); told != nil {
		return told
	}
	return emptyBulletin
}

var emptyBulletin = new(reports.Bulletin)

// SetBulletin stores a bulletin and reports whether its version differs from the previous one.
func (c *View) SetBulletin(told *reports.Bulletin) (news bool) {
	was := c.Bulletin()
	c.bulletin.Store(told)
	return told.Version != was.Version
}

// OtherNodes returns the nodes of m except this one.
func (c *View) OtherNodes(m *shard.Map) []shard.Node {
	return slices.DeleteFunc(slices.Clone(m.Nodes), func(info shard.Node) bool { return info.ID == c.Self })
}

// RedisOf returns a node's Redis address, or "".
func (c *View) RedisOf(node string) string {
	if info := c.Map().Node(node); info != nil {
		return info.Redis
	}
	return ""
}

// PeerOf returns a node's peer address, or "".
func (c *View) PeerOf(node string) string {
	if info := c.Map().Node(node); info != nil {
		return info.Peer
	}
	return ""
}

// ReplicaPeers returns the peer addresses of the other nodes that have a replica of a group, the leader first.
func (c *View) ReplicaPeers(id uint32) (peers []string) {
	leader := c.LeaderOf(id)
	for _, g := range c.Map().DataGroups() {
		for _, r := range g.Replicas {
			peer := c.PeerOf(r.Node)
			switch {
			case g.ID != id || peer == "" || r.Node == c.Self:
			case r.Node == leader:
				peers = slices.Insert(peers, 0, peer)
			default:
				peers = append(peers, peer)
			}
		}
	}
	return peers
}
