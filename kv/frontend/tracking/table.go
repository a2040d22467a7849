// Package tracking is the invalidation table for client-side caching (CLIENT TRACKING).
//
// A replica reports a change to the Table while its state is still locked. So the invalidations are queued before any
// client of this node can read the new value or get the write's reply.
package tracking

import (
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/redis/database"
	"raftkv/shard"
)

// DefaultMaxKeys is that of Redis.
const DefaultMaxKeys = 1_000_000

// Client receives invalidations. Its methods are called under the locks of the Table and of a group's state, so they
// must not block or call into either.
type Client interface {
	Changed(keys ...string)
	// Forget says that anything may have changed.
	Forget()
}

// Table maps keys to the clients that cache them. It is safe for concurrent use.
type Table struct {
	// MaxKeys bounds the tracked keys. Beyond it a key is evicted, and invalidated at its clients.
	MaxKeys atomic.Int64

	// interest counts tracked keys and broadcast clients. A writer that sees 0 can skip the lock: a client that
	// registers a key later has yet to read the state, which the writer has locked.
	interest atomic.Int64
	beat     atomic.Int64 // see Beat

	mu           sync.Mutex
	all          map[*Reader]struct{}
	broadcasters map[*Reader]struct{} // of all, those with Broadcast
	collecting   []*Reader            // broadcasters with collected keys
	slots        [shard.Slots]map[string]readerSet
	keys         int64
	items        int64 // keepers of all keys
}

// readerSet is the set of clients that cache a key, usually one.
type readerSet struct {
	first *Reader
	more  map[*Reader]struct{}
}

func (k readerSet) len() int64 {
	if k.first == nil {
		return 0
	}
	return 1 + int64(len(k.more))
}

// New returns an empty table.
func New() *Table {
	t := &Table{all: make(map[*Reader]struct{}), broadcasters: make(map[*Reader]struct{})}
	t.MaxKeys.Store(DefaultMaxKeys)
	return t
}

// Options selects the invalidations that a client receives.
type Options struct {
	// Broadcast selects all keys with one of the prefixes, read or not. Without prefixes it selects all keys.
	Broadcast bool
	Prefixes  []string
	NoLoop    bool // not of what it changes itself
}

// Reader is a client that caches values.
type Reader struct {
	Options
	table  *Table
	client Client
	ended  bool
	// reading are the keys of which replies are on their way to the client, and whether they
	// have changed since the client was entered for them.
	reading map[string]bool
	// uncached are those of reading that the client cannot have cached before their first reply. Their invalidation is
	// sent only after that reply: see Stale.
	uncached  map[string]bool
	collected []string // changed keys that Broadcast will send in one message
}

// Begin starts tracking for a client.
func (t *Table) Begin(client Client, o Options) *Reader {
	r := &Reader{Options: o, table: t, client: client, reading: make(map[string]bool), uncached: make(map[string]bool)}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all[r] = struct{}{}
	if o.Broadcast {
		t.broadcasters[r] = struct{}{}
		t.interest.Add(1)
	}
	return r
}

// End stops the client's invalidations. Its keys stay in the table until they change.
func (r *Reader) End() {
	t := r.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if r.ended {
		return
	}
	r.ended, r.client, r.reading, r.uncached = true, nil, nil, nil
	delete(t.all, r)
	if r.Broadcast {
		delete(t.broadcasters, r)
		t.interest.Add(-1)
	}
}

// Change replaces the receiver and the options, except Broadcast. The tracked keys stay.
func (r *Reader) Change(client Client, o Options) {
	r.table.mu.Lock()
	defer r.table.mu.Unlock()
	r.client, r.Options = client, o
}

// WillRead registers keys. It must be called before the state is read.
func (r *Reader) WillRead(keys [][]byte) {
	t := r.table
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range keys {
		name := string(key)
		_, known := r.reading[name]
		if !known {
			r.reading[name] = false
		}
		if !r.Broadcast && t.track(r, shard.Slot(key), name) && !known {
			r.uncached[name] = true
		}
	}
	for left := len(keys) + evictAtOnce; left > 0 && t.keys > max(t.MaxKeys.Load(), 1); left-- {
		t.evict()
	}
}

// evictAtOnce is how many keys more than it enters a command may take out. MaxKeys may have become much
// smaller, and writes wait meanwhile.
const evictAtOnce = 100

// track reports whether the key is new for r. It must be called with mu held, as all that follows.
func (t *Table) track(r *Reader, slot uint16, key string) bool {
	if t.slots[slot] == nil {
		t.slots[slot] = make(map[string]readerSet)
	}
	k, known := t.slots[slot][key]
	if !known {
		t.count(1)
	}
	if _, there := k.more[r]; there || k.first == r {
		return false
	}
	t.items -= k.len()
	if k.first == nil || k.first.ended {
		k.first = r
	} else {
		if k.more == nil {
			k.more = make(map[*Reader]struct{})
		}
		if n := len(k.more); n >= 64 && n&(n-1) == 0 { // clients come and go, and the key never changes
			maps.DeleteFunc(k.more, func(o *Reader, _ struct{}) bool { return o.ended })
		}
		k.more[r] = struct{}{}
	}
	t.slots[slot][key] = k
	t.items += k.len()
	return true
}

func (t *Table) count(keys int) {
	t.keys += int64(keys)
	t.interest.Add(int64(keys))
}

// evict takes a key out by chance.
func (t *Table) evict() {
	for slot := rand.IntN(shard.Slots); ; slot = (slot + 1) % shard.Slots {
		for key := range t.slots[slot] {
			t.changed(uint16(slot), key, nil)
			return
		}
	}
}

// changed invalidates a key at the clients that cache it. If the author by has NoLoop, it is skipped and stays
// registered.
func (t *Table) changed(slot uint16, key string, by *Reader) {
	k, known := t.slots[slot][key]
	if !known {
		return
	}
	delete(t.slots[slot], key)
	t.items -= k.len()
	if t.count(-1); len(t.slots[slot]) == 0 {
		t.slots[slot] = nil
	}
	tell := func(r *Reader) {
		if r == by && r.NoLoop && !r.ended {
			t.track(r, slot, strings.Clone(key))
			return
		}
		r.invalidate(key)
	}
	if k.first != nil {
		tell(k.first)
	}
	for r := range k.more {
		tell(r)
	}
}

func (r *Reader) invalidate(key string) {
	if r.ended {
		return
	}
	if _, reading := r.reading[key]; reading {
		r.reading[strings.Clone(key)] = true
	}
	switch {
	case r.Broadcast:
		if len(r.collected) == 0 {
			r.table.collecting = append(r.table.collecting, r)
		}
		r.collected = append(r.collected, strings.Clone(key))
	case !r.uncached[key]:
		r.client.Changed(key)
	}
}

func (r *Reader) invalidateAll() {
	for key := range r.reading {
		r.reading[key] = true
	}
	r.client.Forget()
}

func (r *Reader) wants(key string) bool {
	key = database.Name(key)
	for _, p := range r.Prefixes {
		if strings.HasPrefix(key, p) {
			return true
		}
	}
	return len(r.Prefixes) == 0
}

// Stale returns those keys of a reply that have changed since WillRead. Their invalidation must be repeated after the
// reply.
func (r *Reader) Stale(keys [][]byte) (stale [][]byte) {
	r.table.mu.Lock()
	defer r.table.mu.Unlock()
	for _, key := range keys {
		delete(r.uncached, string(key))
		if r.reading[string(key)] {
			stale = append(stale, key)
		}
	}
	return stale
}

// Answered says that no reply is on its way any more.
func (r *Reader) Answered() {
	r.table.mu.Lock()
	defer r.table.mu.Unlock()
	clear(r.reading)
	clear(r.uncached)
}

// Changed is called when a key has been set or removed, by is the client that did it, or nil. Broadcast must follow
// before the state is unlocked.
func (t *Table) Changed(key string, by *Reader) {
	if t.interest.Load() == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.changed(shard.Slot([]byte(key)), key, by)
	for r := range t.broadcasters {
		if r.wants(key) && (r != by || !r.NoLoop) {
			r.invalidate(key)
		}
	}
}

// Broadcast sends each client in broadcast mode one message with the keys that have changed since the last call.
func (t *Table) Broadcast() {
	if t.interest.Load() == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.collecting {
		if !r.ended {
			r.client.Changed(r.collected...)
		}
		r.collected = nil
	}
	t.collecting = nil
}

// InvalidateSlots flushes the caches of all clients with keys in the slots, whose changes may have been missed.
func (t *Table) InvalidateSlots(slots []shard.Range) {
	t.mu.Lock()
	defer t.mu.Unlock()
	who := make(map[*Reader]struct{})
	for slot := range shard.Each(slots) {
		for _, k := range t.slots[slot] {
			t.items -= k.len()
			if k.first != nil {
				who[k.first] = struct{}{}
			}
			for r := range k.more {
				who[r] = struct{}{}
			}
		}
		t.count(-len(t.slots[slot]))
		t.slots[slot] = nil
	}
	maps.Copy(who, t.broadcasters)
	for r := range who {
		if !r.ended {
			r.invalidateAll()
		}
	}
}

// TracksAny reports whether a client may cache keys of the slots.
func (t *Table) TracksAny(slots []shard.Range) bool {
	if t.interest.Load() == 0 {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for slot := range shard.Each(slots) {
		if len(t.slots[slot]) > 0 {
			return true
		}
	}
	return len(t.broadcasters) > 0
}

// HasBroadcasters reports whether a client is in broadcast mode.
func (t *Table) HasBroadcasters() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.broadcasters) > 0
}

// InvalidateBroadcasters flushes the caches of the clients in broadcast mode.
func (t *Table) InvalidateBroadcasters() { t.InvalidateSlots(nil) }

// stallThreshold is the age of the last heartbeat at which the process counts as having been stalled.
const stallThreshold = 3 * time.Second

// Heartbeat is called about once a second, to show that the process runs and its replicas are being checked.
func (t *Table) Heartbeat(now time.Time) {
	t.CheckStall(now)
	t.beat.Store(now.UnixMilli())
}

// CheckStall flushes all clients' caches if the process was stalled, because other nodes may have accepted writes
// meanwhile. It is called before a tracking client is served.
func (t *Table) CheckStall(now time.Time) {
	last := t.beat.Load()
	if now.UnixMilli()-last > stallThreshold.Milliseconds() && last > 0 && t.beat.CompareAndSwap(last, now.UnixMilli()) {
		t.InvalidateSlots([]shard.Range{shard.All})
	}
}

// Size returns how many keys are remembered, and how many clients keep some.
func (t *Table) Size() (keys, clients int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.keys, int64(len(t.all))
}

// Items returns how many pairs of a key and a client are remembered.
func (t *Table) Items() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.items
}
