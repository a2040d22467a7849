// Package keylist lists keys in name order, page by page, from one snapshot per group.
//
// The store orders keys by slot. At the first listing a replica builds a sorted index of key names from a view of the
// state (names.go), and adds the changes made meanwhile. The state machine then reports every new and removed name
// (fsm.Listener), until the index has been unused for five minutes or slots have moved. The index takes about 50 bytes a
// key, and about a second to build for a million keys.
//
// A Snapshot is a copy of the index and a view of the state, both taken under one lock. The replica's node keeps it for
// a minute after its last use, and at most 64 per group. The position of a page names the snapshots, so any node can
// return the next page.
package keylist

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/sorted"
	"raftkv/kv/redis/store"
	"raftkv/shard"
)

// Names is a sorted index of a group's key names. The group's state lock guards it, so it is always consistent with the
// state. The zero value has no index.
type Names struct {
	tree sorted.Set[string] // nil: nobody has asked lately
	// since tells of the names that have come (true) or gone while a tree is being made; nil: none is.
	since map[string]bool
	used  atomic.Int64 // last use, in Unix ms; 0 if unused since the index was dropped
}

// Wrote notes that a key has been set.
func (n *Names) Wrote(key string) {
	if n.tree != nil {
		if _, known := n.tree.Get(key); !known {
			n.tree.Set(strings.Clone(key)) // the store's memory is not to be kept for it
		}
	} else if n.since != nil {
		n.since[strings.Clone(key)] = true
	}
}

// Removed notes that a key has gone.
func (n *Names) Removed(key string) {
	if n.tree != nil {
		n.tree.Delete(key)
	} else if n.since != nil {
		n.since[strings.Clone(key)] = false
	}
}

// Reset says that any number of keys has changed.
func (n *Names) Reset() { n.tree, n.since = nil, nil }

// DropIfIdle drops the index if it has not been used since the given time. Like Snapshot, it must not be called
// concurrently.
func (n *Names) DropIfIdle(still WithLockedState, since time.Time) {
	if used := n.used.Load(); used == 0 || used > since.UnixMilli() {
		return
	}
	still(func(*store.View, []shard.Range) { n.Reset() })
	n.used.Store(0)
}

// Snapshot is a group's keys at one time. It may be read by any goroutine.
type Snapshot struct {
	names sorted.Set[string]
	view  *store.View
	Slots []shard.Range // that the group served
}

// WithLockedState calls a function with the state of a group locked: with a view of it, and the slots that
// are served.
type WithLockedState func(func(view *store.View, slots []shard.Range))

// Snapshot returns the keys as they are now. One goroutine at a time may call it.
func (n *Names) Snapshot(still WithLockedState) (m *Snapshot) {
	n.used.Store(time.Now().UnixMilli())
	for m == nil {
		var from *Snapshot
		still(func(view *store.View, slots []shard.Range) {
			if n.tree != nil {
				m = &Snapshot{n.tree.Copy(), view, slots}
				return
			}
			from, n.since = &Snapshot{view: view, Slots: slots}, make(map[string]bool)
		})
		if m != nil {
			return m
		}
		tree := from.sort()
		still(func(*store.View, []shard.Range) {
			if n.since == nil {
				return // Forget was called
			}
			for name, came := range n.since {
				if came {
					tree.Set(name)
				} else {
					tree.Delete(name)
				}
			}
			n.tree, n.since = tree, nil
		})
	}
	return m
}

// unsorted lists all names.
func (m *Snapshot) unsorted() []string {
	count := 0
	for slot := range shard.Each(m.Slots) {
		count += m.view.SlotLen(slot)
	}
	names := make([]string, 0, count) // see memory.ChunkedSlice
	for slot := range shard.Each(m.Slots) {
		if m.view.SlotLen(slot) == 0 {
			continue
		}
		m.view.AscendSlot(slot, func(key []byte, _ store.Item) bool {
			names = append(names, string(key))
			return true
		})
	}
	return names
}

// sort makes a tree of all names.
func (m *Snapshot) sort() sorted.Set[string] {
	names := m.unsorted()
	slices.Sort(names)
	tree := sorted.New(cmp.Less[string])
	for _, name := range names {
		tree.Load(name)
	}
	return tree
}

// Query asks for the keys that begin with a prefix, behind a name.
type Query struct {
	Prefix, After []byte
	Limit         int
	Values        bool
}

// partBytes bounds a part, but for its first key.
const partBytes = 1 << 20

// Part returns the first keys that a query asks for, and whether there are more. It costs as much
// as these keys.
func (m *Snapshot) Part(q Query) (keys []kv.Listed, more bool) {
	prefix, after, bytes := string(q.Prefix), string(q.After), 0
	m.names.Ascend(max(prefix, after), func(name string) bool {
		if name == after && after != "" {
			return true
		}
		if !strings.HasPrefix(name, prefix) {
			return false
		}
		it, found := m.view.Get([]byte(name))
		if !found { // it was due
			return true
		}
		if more = len(keys) >= q.Limit || bytes >= partBytes; more {
			return false
		}
		l := kv.Listed{Key: name, Version: it.Version, ExpireAtMS: it.ExpireAt}
		if q.Values {
			l.Value = textOf(it)
		}
		keys = append(keys, l)
		bytes += len(l.Key) + len(l.Value)
		return true
	})
	return keys, more
}

// textOf returns the value of a string, and nothing of a collection.
func textOf(it store.Item) string {
	if it.Kind != store.String {
		return ""
	}
	return string(it.Value)
}
