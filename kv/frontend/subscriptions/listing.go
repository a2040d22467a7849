package subscriptions

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/frontend/keylist"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

const (
	// snapshotTTL is how long a listing's snapshot is kept after its last use.
	snapshotTTL = time.Minute
	// namesTTL is how long a replica keeps its sorted index of key names after the last listing.
	namesTTL = 5 * time.Minute
	// maxSnapshots bounds the snapshots per group. Each one retains the data that has changed since it was taken.
	maxSnapshots = 64
)

// listings holds the snapshots that this node keeps for paginated listings. The zero value is ready to use.
type listings struct {
	mu        sync.Mutex
	snapshots map[string]*heldSnapshot
}

type heldSnapshot struct {
	*keylist.Snapshot
	group uint32
	until time.Time
}

// keep stores a snapshot and returns its ID. At the limit it evicts the group's least recently used one.
func (l *listings) keep(group uint32, m *keylist.Snapshot) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.snapshots == nil {
		l.snapshots = make(map[string]*heldSnapshot)
	}
	// The limit is per group: a listing needs a snapshot of each, and there may be many groups.
	oldest, kept := "", 0
	for id, m := range l.snapshots {
		if m.group != group {
			continue
		}
		if kept++; oldest == "" || m.until.Before(l.snapshots[oldest].until) {
			oldest = id
		}
	}
	if kept >= maxSnapshots {
		delete(l.snapshots, oldest)
	}
	id := kv.RandomHex(8)
	l.snapshots[id] = &heldSnapshot{m, group, time.Now().Add(snapshotTTL)}
	return id
}

func (l *listings) find(id string) *keylist.Snapshot {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.snapshots[id]
	if m == nil {
		return nil
	}
	m.until = time.Now().Add(snapshotTTL)
	return m.Snapshot
}

func (l *listings) drop(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.snapshots, id)
}

// expire drops the snapshots whose TTL has passed.
func (l *listings) expire(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.snapshots, func(_ string, m *heldSnapshot) bool { return now.After(m.until) })
}

// List returns keys in order, a page at a time.
func (mgr *Manager) List(ctx context.Context, o keylist.Options) (kv.ListPage, error) {
	if o.Position == "" {
		wait, cancel := context.WithTimeout(ctx, calls.Timeout)
		defer cancel()
		if _, err := mgr.Cluster.ReadMap(wait); err != nil { // the local map may lack new groups
			return kv.ListPage{}, err
		}
	}
	return keylist.Next(ctx, listCluster{mgr}, o)
}

// listCluster implements keylist.Cluster over local and remote replicas.
type listCluster struct{ manager *Manager }

var _ keylist.Cluster = listCluster{}

func (w listCluster) Groups() []uint32 { return watchCluster(w).Groups() }

// listRequest asks another node to take a snapshot of a group, or for a page of the snapshot Held.
type listRequest struct {
	Group uint32        `json:",omitempty"`
	Held  string        `json:",omitempty"`
	Query keylist.Query `json:",omitzero"`
}

// listResponse carries keys as bytes, because JSON strings must be valid UTF-8.
type listResponse struct {
	Held  string        `json:",omitempty"`
	Slots []shard.Range `json:",omitempty"`
	Keys  []listedKey   `json:",omitempty"`
	More  bool          `json:",omitempty"`
	Gone  bool          `json:",omitempty"`
}

type listedKey struct {
	Key, Value []byte
	Version    uint64
	ExpireAt   int64
}

func (w listCluster) Hold(ctx context.Context, id uint32) (string, []shard.Range, error) {
	if w.manager.Cluster.Group(id) != nil {
		a, err := w.manager.holdSnapshot(ctx, id)
		return w.manager.Cluster.Self + "/" + a.Held, a.Slots, err
	}
	errs := []error{kv.ErrNoLeader}
	for _, peer := range w.manager.Cluster.ReplicaPeers(id) {
		var a listResponse
		err := w.manager.Cluster.CallJSON(ctx, peer, calls.List, listRequest{Group: id}, &a)
		if err == nil {
			return a.Held, a.Slots, nil
		}
		errs = append(errs, err)
	}
	return "", nil, errors.Join(errs...)
}

// holdSnapshot takes a linearizable snapshot of a local replica.
func (mgr *Manager) holdSnapshot(ctx context.Context, id uint32) (a listResponse, err error) {
	g := mgr.Cluster.Group(id)
	heard, known := mgr.observers.Load(id)
	if g == nil || !known {
		return a, kv.ErrNoLeader
	}
	if err := g.ReadIndex(ctx, group.Resolved); err != nil {
		return a, err
	}
	l := heard.(*observer)
	l.namesMu.Lock()
	defer l.namesMu.Unlock()
	m := l.names.Snapshot(g.State().WithView)
	return listResponse{Held: mgr.listings.keep(id, m), Slots: m.Slots}, nil
}

func (w listCluster) Part(ctx context.Context, held string, q keylist.Query) ([]kv.Listed, bool, error) {
	node, id, _ := strings.Cut(held, "/")
	if node == w.manager.Cluster.Self {
		m := w.manager.listings.find(id)
		if m == nil {
			return nil, false, kv.ErrGone
		}
		keys, more := m.Part(q)
		return keys, more, nil
	}
	peer := w.manager.Cluster.PeerOf(node)
	if peer == "" {
		return nil, false, kv.ErrGone
	}
	var a listResponse
	if err := w.manager.Cluster.CallJSON(ctx, peer, calls.List, listRequest{Held: id, Query: q}, &a); err != nil {
		return nil, false, fmt.Errorf("cannot fetch the next page of keys from node %s: %w", node, err)
	}
	if a.Gone {
		return nil, false, kv.ErrGone
	}
	keys := make([]kv.Listed, 0, len(a.Keys))
	for _, k := range a.Keys {
		keys = append(keys, kv.Listed{Key: string(k.Key), Value: string(k.Value), Version: k.Version, ExpireAtMS: k.ExpireAt})
	}
	return keys, a.More, nil
}

// Done implements keylist.Cluster. Snapshots on other nodes expire by their TTL.
func (w listCluster) Done(held string) {
	if node, id, _ := strings.Cut(held, "/"); node == w.manager.Cluster.Self {
		w.manager.listings.drop(id)
	}
}

// ServeList answers another node.
func (mgr *Manager) ServeList(ctx context.Context, payload []byte) ([]byte, error) {
	var r listRequest
	if err := json.Unmarshal(payload, &r); err != nil {
		return nil, fmt.Errorf("invalid request to list keys: %w", err)
	}
	if r.Held == "" {
		a, err := mgr.holdSnapshot(ctx, r.Group)
		if err != nil {
			return nil, err
		}
		a.Held = mgr.Cluster.Self + "/" + a.Held
		return json.Marshal(a)
	}
	m := mgr.listings.find(r.Held)
	if m == nil {
		return json.Marshal(listResponse{Gone: true})
	}
	keys, more := m.Part(r.Query)
	a := listResponse{More: more}
	for _, l := range keys {
		a.Keys = append(a.Keys, listedKey{[]byte(l.Key), []byte(l.Value), l.Version, l.ExpireAtMS})
	}
	return json.Marshal(a)
}

// expireListingsLoop drops unused snapshots and name indexes.
func (mgr *Manager) expireListingsLoop() {
	ctx := mgr.ctx
	for ; ctx.Err() == nil; timing.Pause(ctx, snapshotTTL/10) {
		mgr.listings.expire(time.Now())
		for _, g := range mgr.Cluster.Groups() {
			if heard, known := mgr.observers.Load(g.ID()); known {
				l := heard.(*observer)
				l.namesMu.Lock()
				l.names.DropIfIdle(g.State().WithView, time.Now().Add(-namesTTL))
				l.namesMu.Unlock()
			}
		}
	}
}
