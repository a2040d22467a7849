package txn

import (
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// Field expiry rewrites the B-tree nodes of a large hash although no client has written the hash. A workspace that has
// copied the hash's root record cannot combine it with those newer nodes, so its job fails with errConflict. The retry
// reads the nodes from a snapshot of the state. The first run does not, because a snapshot takes the state's write lock
// and makes later writes copy pages.

// replica is a group whose state allows snapshots.
type replica interface{ State() *fsm.FSM }

var _, _ replica = (*group.Group)(nil), group.Forwarder{}

// takeSnapshot must be called before the first key is copied.
func (p *Workspace) takeSnapshot() {
	if r, ok := routing.WithoutFence(p.group).(replica); ok {
		r.State().WithView(func(view *store.View, _ []shard.Range) { p.snapshot = view })
		p.inSnapshot = make(map[store.CollectionID]bool)
	}
}

// pin makes the copy of a hash with expiring fields independent of their removal, if that is possible.
func (p *Workspace) pin(c *readEntry) {
	if _, large := store.CollectionOf(c.key, c.original); !large {
		c.pinned = true
		return
	}
	p.wantsSnapshot = true
	if p.snapshot == nil {
		return
	}
	// With the same version, the older record differs only by fields that have expired since.
	if older, exists := p.snapshot.Get(c.key); exists && older.Version == c.original.Version {
		id, _ := store.CollectionOf(c.key, older) // a migration may have relocated the nodes since
		c.original, c.shared, c.pinned, p.inSnapshot[id] = older, nil, true, true
	}
}

// stillValid reports whether the copy of a key is current. For a pinned hash, also check sawExpiredField.
func (c *readEntry) stillValid(st *store.Store) bool {
	if !c.pinned {
		return st.ModRevision(c.key) == c.modRevision
	}
	is, exists := st.Get(c.key)
	return exists && is.Version == c.original.Version
}

// sawExpiredField reports whether a command has seen a field that had expired in the newest state read so far.
func (p *Workspace) sawExpiredField() bool {
	return p.ctx.ValidUntil != 0 && p.ctx.ValidUntil <= p.readAt
}
