package reports

import (
	"maps"
	"reflect"
	"slices"

	"raftkv/shard"
)

// Health is a node's own view of its condition. The zero value is a healthy node.
type Health struct {
	DiskFull bool `json:"disk_full,omitempty"` // it refuses writes for lack of space
	SlowDisk bool `json:"slow_disk,omitempty"` // its writes take seconds
	// RecentlySlow says that it has resigned for a slow disk a short time ago. It may serve well meanwhile.
	RecentlySlow bool `json:"recently_slow,omitempty"`
	// EntriesLost has the groups in which it has resigned because its entries did not arrive, until they do.
	EntriesLost []uint32 `json:"entries_lost,omitempty"`
	// Uncommitted has the groups that it leads without progress.
	Uncommitted []uint32 `json:"uncommitted,omitempty"`
	// Unserved has the data groups whose leader it does not reach, for longer than an election takes.
	Unserved []uint32 `json:"unserved,omitempty"`
	// Installing has the groups whose replica receives or loads a snapshot, of which their leaders see nothing.
	Installing []uint32 `json:"installing,omitempty"`
	// Unreachable has the nodes that do not answer it.
	Unreachable []string `json:"unreachable,omitempty"`
	// Unconnected has the nodes to which it has no outbound connection. Unreachable misses those that can still dial it, as
	// with a stale name, and lists others only after some seconds.
	Unconnected []string `json:"unconnected,omitempty"`
}

// Sick reports whether the node should get no leadership, replica or slot.
func (h Health) Sick() bool {
	return h.DiskFull || h.SlowDisk || h.RecentlySlow || len(h.EntriesLost) > 0
}

// noteHealth records a node's health, and reports whether that is news.
func (b *Bulletin) noteHealth(r Report) bool {
	if reflect.DeepEqual(b.Health[r.Node], r.Health) {
		return false
	}
	next := make(map[string]Health, len(b.Health)+1)
	maps.Copy(next, b.Health)
	next[r.Node] = r.Health
	if reflect.DeepEqual(r.Health, Health{}) {
		delete(next, r.Node)
	}
	b.Health = next
	return true
}

// Cuts returns the live nodes to which a live node's link is cut. Both ends must say so: one alone may have noticed the
// other's death before the controller has.
func (b *Bulletin) Cuts(node string) (peers []string) {
	for _, peer := range b.Health[node].Unreachable {
		if slices.Contains(b.Health[peer].Unreachable, node) && !slices.Contains(b.Dead, peer) && !slices.Contains(b.Dead, node) {
			peers = append(peers, peer)
		}
	}
	return peers
}

// NotReaching returns the live nodes of the map that cannot send requests to a node. Unlike Cuts, it needs only their reports.
func (b *Bulletin) NotReaching(m *shard.Map, node string) (peers []string) {
	for _, peer := range m.Nodes {
		h := b.Health[peer.ID]
		if (slices.Contains(h.Unreachable, node) || slices.Contains(h.Unconnected, node)) && !slices.Contains(b.Dead, peer.ID) {
			peers = append(peers, peer.ID)
		}
	}
	return peers
}

// SickNodes returns the nodes that are Health.Sick, sorted.
func (b *Bulletin) SickNodes() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(b.Health)), func(node string) bool { return !b.Health[node].Sick() })
}
