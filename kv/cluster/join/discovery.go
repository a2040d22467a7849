package join

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/shard"
)

// Node addresses are in the shard map, and only a leader of group 0 can update them. If a majority has changed address,
// no leader can be elected, because vote requests go to the old addresses. So while a node knows no leader, it gossips
// addresses with every peer that it can reach. One valid address, old or from --join, is enough. The transport uses a
// gossiped address until the map has a newer one.

// peerAddress is a node's address as announced by that node.
type peerAddress struct {
	Node string `json:"node"`
	Peer string `json:"peer"`
	// Since is when the node started at this address, in Unix ms by its own clock. The latest announcement wins.
	Since int64 `json:"since"`
}

// addressBook holds the known addresses of the other nodes. The zero value is ready for use.
type addressBook struct {
	mu       sync.Mutex
	gossiped map[string]peerAddress
	fromMap  map[string]string // node -> peer address in the last applied map
}

// of returns the address that this node uses for another one, or "". mu must be held.
func (b *addressBook) of(node string) string { return cmp.Or(b.gossiped[node].Peer, b.fromMap[node]) }

// discoverAfter is how long a node whose own address is unchanged waits for a leader before it gossips. A normal
// election is faster.
const discoverAfter = time.Second

// DiscoverPeers applies address changes from the shard map, and gossips addresses while group 0 has no leader.
func (me *Member) DiscoverPeers(ctx context.Context) {
	me.applyMapAddresses(me.Cluster.Map())
	g := me.Cluster.Group(shard.Controller)
	if g == nil || g.Leader() != "" || me.Folder.Cluster() == "" {
		me.leaderlessSince = time.Time{}
		return
	}
	if me.leaderlessSince.IsZero() {
		me.leaderlessSince = time.Now()
	}
	if !me.hasMoved() && time.Since(me.leaderlessSince) < discoverAfter {
		return
	}
	payload, err := json.Marshal(me.knownAddresses())
	if err != nil {
		return
	}
	limited, cancel := context.WithTimeout(ctx, calls.Timeout+calls.HelloTimeout) // the peer may ask a silent address first
	defer cancel()
	var asking sync.WaitGroup
	for _, peer := range me.Peers() {
		asking.Go(func() {
			answer, err := me.Cluster.Transport.Call(limited, peer, calls.Addresses, payload)
			if err == nil {
				err = me.mergeAddresses(ctx, answer)
			}
			if err != nil && limited.Err() == nil {
				me.Log.Debug("the exchange of peer addresses failed", "topic", "membership", "peer", peer, "error", err)
			}
		})
	}
	asking.Wait()
}

// hasMoved reports whether this node's address differs from the one that the cluster last recorded.
func (me *Member) hasMoved() bool { return me.Folder.Identity().Peer != me.Cluster.Peer }

// applyMapAddresses passes addresses that changed since the last map to the transport.
func (me *Member) applyMapAddresses(m *shard.Map) {
	me.addresses.mu.Lock()
	defer me.addresses.mu.Unlock()
	first := me.addresses.fromMap == nil
	if first {
		me.addresses.fromMap = make(map[string]string)
	}
	for _, info := range m.Nodes {
		if me.addresses.fromMap[info.ID] == info.Peer || info.ID == me.Cluster.Self {
			continue
		}
		me.addresses.fromMap[info.ID] = info.Peer
		if _, told := me.addresses.gossiped[info.ID]; !told || !first {
			me.Cluster.Transport.SetAddr(info.ID, info.Peer)
			// Stop gossiping the old address: a node without newer information would believe it.
			delete(me.addresses.gossiped, info.ID)
		}
	}
}

// knownAddresses returns this node's address, followed by the gossiped ones.
func (me *Member) knownAddresses() []peerAddress {
	out := []peerAddress{{me.Cluster.Self, me.Cluster.Peer, me.Started.UnixMilli()}}
	me.addresses.mu.Lock()
	defer me.addresses.mu.Unlock()
	return append(out, slices.Collect(maps.Values(me.addresses.gossiped))...)
}

// ServeAddresses merges another node's addresses and replies with this node's.
func (me *Member) ServeAddresses(ctx context.Context, payload []byte) ([]byte, error) {
	if err := me.mergeAddresses(ctx, payload); err != nil {
		return nil, err
	}
	return json.Marshal(me.knownAddresses())
}

// mergeAddresses merges the encoded result of another node's knownAddresses. It ignores the addresses of twins (twin.go).
func (me *Member) mergeAddresses(ctx context.Context, payload []byte) error {
	var all []peerAddress
	if err := json.Unmarshal(payload, &all); err != nil {
		return fmt.Errorf("malformed list of peer addresses: %w", err)
	}
	asked, twins := make([]string, len(all)), make([]bool, len(all))
	var asking sync.WaitGroup
	me.addresses.mu.Lock()
	for i, w := range all {
		asked[i] = me.addresses.of(w.Node)
		if asked[i] != "" && asked[i] != w.Peer {
			asking.Go(func() { twins[i] = me.staysAt(ctx, w.Node, asked[i], w.Peer) })
		}
	}
	me.addresses.mu.Unlock()
	asking.Wait()
	if err := ctx.Err(); err != nil { // no address was found silent
		return err
	}
	me.addresses.mu.Lock()
	defer me.addresses.mu.Unlock()
	if me.addresses.gossiped == nil {
		me.addresses.gossiped = make(map[string]peerAddress)
	}
	for i, w := range all {
		if w.Node == me.Cluster.Self || w.Node == "" || w.Peer == "" || twins[i] {
			continue
		}
		// An address that was accepted meanwhile has not been asked. A sender that still has no leader gossips again.
		if now := me.addresses.of(w.Node); now != asked[i] && now != w.Peer {
			continue
		}
		// The first entry is the sender's own address, which wins regardless of its clock.
		if old, known := me.addresses.gossiped[w.Node]; i > 0 && known && old.Since >= w.Since {
			continue
		}
		me.addresses.gossiped[w.Node] = w
		me.Cluster.Transport.SetAddr(w.Node, w.Peer)
	}
	return nil
}

// gossipedPeers returns the gossiped addresses, sorted.
func (me *Member) gossipedPeers() (out []string) {
	me.addresses.mu.Lock()
	defer me.addresses.mu.Unlock()
	for _, w := range me.addresses.gossiped {
		out = append(out, w.Peer)
	}
	slices.Sort(out)
	return out
}
