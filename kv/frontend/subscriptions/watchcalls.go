package subscriptions

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/replication/changelog"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

const (
	// changesWait is the long-poll time of a request for changes.
	changesWait = time.Second
	// heldKeysTTL is how long a snapshot is held for another node between two pages.
	heldKeysTTL = 30 * time.Second
	// pageKeys and pageBytes bound how many keys are sent at once.
	pageKeys  = 1000
	pageBytes = 1 << 20
)

type changesRequest struct {
	Group  uint32
	Behind changelog.Offset
	Wait   bool // long-poll for up to changesWait
}

func (mgr *Manager) requestChanges(ctx context.Context, peer string, group uint32, behind changelog.Offset, wait bool) (p changelog.Page, err error) {
	err = mgr.Cluster.CallJSON(ctx, peer, calls.Changes, changesRequest{group, behind, wait}, &p)
	return p, err
}

// ServeChanges serves a node that has no change log for the group, or one that starts too late.
func (mgr *Manager) ServeChanges(ctx context.Context, payload []byte) ([]byte, error) {
	var r changesRequest
	if err := json.Unmarshal(payload, &r); err != nil {
		return nil, fmt.Errorf("cannot decode a peer's request for watch events: %w", err)
	}
	timer := time.NewTimer(changesWait)
	defer timer.Stop()
	for {
		news := mgr.watches.changed.Next()
		g := mgr.Cluster.Group(r.Group)
		if g == nil {
			return nil, kv.ErrNoLeader
		}
		through, applied := g.State().LastEffect(), g.State().Applied()
		p := g.State().Log().ReadPage(r.Behind, through)
		p.Applied = applied
		if len(p.Changes) > 0 || p.Missed != "" || !r.Wait {
			return json.Marshal(p)
		}
		select {
		case <-news:
		case <-timer.C:
			r.Wait = false
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// stateRequest asks for a snapshot of a group, or for the next page of the snapshot Held.
type stateRequest struct {
	Group  uint32          `json:",omitempty"`
	Prefix string          `json:",omitempty"`
	NoKeys bool            `json:",omitempty"` // the keys will not be read, and need not be held
	Gave   *changelog.Move `json:",omitempty"` // only report whether these slots have been handed over
	Held   string          `json:",omitempty"`
}

type stateResponse struct {
	At    changelog.Offset
	Slots []shard.Range
	Epoch uint64
	Gave  bool
	Held  string // ID of the snapshot
	Keys  []changelog.WireChange
	More  bool
}

func (mgr *Manager) requestState(ctx context.Context, peer string, r stateRequest) (l stateResponse, err error) {
	err = mgr.Cluster.CallJSON(ctx, peer, calls.WatchState, r, &l)
	return l, err
}

// heldKeys iterates over a snapshot that another node reads page by page.
type heldKeys struct {
	next  func() (kv.Change, error, bool)
	stop  func()
	until time.Time
}

func (mgr *Manager) ServeState(ctx context.Context, payload []byte) ([]byte, error) {
	var r stateRequest
	if err := json.Unmarshal(payload, &r); err != nil {
		return nil, fmt.Errorf("cannot decode a peer's request for a snapshot of watched keys: %w", err)
	}
	if r.Held != "" {
		return mgr.watches.page(r.Held)
	}
	g := mgr.Cluster.Group(r.Group)
	if g == nil {
		return nil, kv.ErrNoLeader
	}
	if r.Gave != nil {
		gave := g.State().MovedOut(*r.Gave)
		return json.Marshal(stateResponse{At: changelog.EndOf(g.State().LastEffect()), Gave: gave})
	}
	if err := g.ReadIndex(ctx, group.Resolved); err != nil {
		return nil, err
	}
	if !g.State().Log().Enabled() {
		return nil, calls.ErrStarting
	}
	m, err := g.State().WatchSnapshot(ctx, r.Prefix, !r.NoKeys)
	if err != nil {
		return nil, err
	}
	response := stateResponse{At: m.At, Slots: m.Slots, Epoch: m.Epoch}
	if !r.NoKeys {
		response.Held = mgr.watches.hold(m.Keys)
	}
	return json.Marshal(response)
}

func (w *watchState) hold(keys iter.Seq2[kv.Change, error]) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.held == nil {
		w.held = make(map[string]*heldKeys)
	}
	id := kv.RandomHex(8)
	next, stop := iter.Pull2(keys)
	w.held[id] = &heldKeys{next, stop, time.Now().Add(heldKeysTTL)}
	return id
}

// page returns the next page of a held snapshot.
func (w *watchState) page(id string) ([]byte, error) {
	w.mu.Lock()
	held := w.held[id]
	delete(w.held, id) // take exclusive ownership of the iterator
	w.mu.Unlock()
	if held == nil {
		return nil, kv.ReplyError("TRYAGAIN the keys are not held any more")
	}
	var out stateResponse
	for bytes := 0; len(out.Keys) < pageKeys && bytes < pageBytes; {
		c, err, more := held.next()
		if err != nil || !more {
			held.stop()
			if err != nil {
				return nil, err
			}
			return json.Marshal(out)
		}
		out.Keys = append(out.Keys, changelog.ToWire(&c))
		bytes += len(c.Key) + len(c.Value)
	}
	out.More = true
	held.until = time.Now().Add(heldKeysTTL)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held[id] = held
	return json.Marshal(out)
}

// dropHeld releases expired snapshots. w.mu must be held.
func (w *watchState) dropHeld(now time.Time) {
	for id, held := range w.held {
		if now.After(held.until) {
			held.stop()
			delete(w.held, id)
		}
	}
}
