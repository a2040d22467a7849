package fsm

import (
	"context"

	"raftkv/kv/redis/store"
	"raftkv/kv/replication/changelog"
	"raftkv/shard"
	"raftkv/shard/migrate"
)

// Watch starts or stops recording changes in the changelog, for watchers.
func (f *FSM) Watch(on bool) {
	if on == f.watched.Enabled() {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if !on {
		f.state.observe(nil)
		f.watched.Disable()
		return
	}
	from := changelog.EndOf(f.LastEffect())
	if f.state.slots.had.ranges() == nil {
		from = changelog.Offset{} // the group never had a slot, so no change was missed
	}
	f.watched.Enable(from)
	f.state.observe(&f.watched)
}

// Log returns the changes that Watch records.
func (f *FSM) Log() *changelog.Log { return &f.watched }

// WatchSnapshot returns the current keys with a prefix, and the changelog position at which a new watcher continues.
func (f *FSM) WatchSnapshot(_ context.Context, prefix string, withKeys bool) (changelog.Snapshot, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := changelog.Snapshot{At: changelog.EndOf(f.LastEffect()), Slots: f.state.slots.serving(), Epoch: f.state.epoch}
	if withKeys {
		s.Keys = changelog.Keys(f.state.store.Snapshot(), s.Slots, prefix)
	}
	return s, nil
}

// WithView calls fn with a view of the store and the served slots. No entry is applied until fn returns.
func (f *FSM) WithView(fn func(view *store.View, slots []shard.Range)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fn(f.state.store.Snapshot(), f.state.slots.serving())
}

// MovedOut reports whether a migration has irrevocably moved its slots to another group, in the given attempt or a
// later one.
func (f *FSM) MovedOut(m changelog.Move) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	switch s := f.state.status(m.Number); s.Phase {
	case migrate.Sealed:
		return s.Attempt >= m.Attempt
	case migrate.Deleting, migrate.Deleted, migrate.Forgotten:
		return true
	}
	return false
}
