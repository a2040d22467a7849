package txn

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/probe"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// This file copies keys into a workspace and validates the copies. See the invariants of Workspace.

// readEntry is a key of the read set, as it was when it was read.
type readEntry struct {
	key         []byte
	modRevision uint64
	deleteMark  uint64     // of a missing key
	original    store.Item // zero if the key did not exist
	exists      bool
	watched     bool // the client has WATCHed it
	pinned      bool // the copy stays valid when the state removes expired fields
	job         int  // the last job that used it

	omitted int                 // length of the value if original lacks it; see values.go
	shared  *store.SharedRecord // of original, or nil
	freed   bool                // see noteFreed

	// In a workspace over several groups:
	locked, rewritten, validated bool // see underlocks.go
	group                        uint32
	validUntil                   int64 // see groupclocks.go
}

// smallReadSet is the number of keys up to which every fetch validates the whole read set.
const smallReadSet = 1024

// errConflict means that validation failed: a key of the read set has changed.
var errConflict = errors.New("transaction conflict: a key changed after the transaction read it")

// Fetch copies the keys that are not yet in the workspace and adds them to the read set.
func (p *Workspace) Fetch(keys [][]byte) error { return p.fetch(keys, prefetchedValues) }

// FetchWatched is Fetch for keys of which only the mod revisions are needed.
func (p *Workspace) FetchWatched(watches []command.Watch) error {
	keys := make([][]byte, len(watches))
	for i, w := range watches {
		keys[i] = w.Key
	}
	return p.fetch(keys, unneededValues)
}

// fetch is Fetch that may omit values above a length: see values.go.
func (p *Workspace) fetch(keys [][]byte, longest int) error {
	var wanted []*readEntry
	keyBytes, blind := p.keyBytes, false
	for _, key := range keys {
		c := p.byKey[string(key)]
		if c == nil {
			blind = blind || p.blind.keys[string(key)]
			c = &readEntry{key: bytes.Clone(key), job: -1}
			p.byKey[string(key)] = c
			wanted = append(wanted, c)
			keyBytes += len(key) + limits.KeyOverhead
		}
		if c.job != p.job {
			c.job = p.job
			p.used = append(p.used, c.key)
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	var err error
	switch {
	case blind: // only a job behind another can meet such a key
		p.Isolate()
		err = errNotFirst
	case keyBytes > p.maxSize:
		p.Isolate()
		err = p.errSize(keyBytes)
	default:
		err = p.copyKeys(wanted, longest)
	}
	if err != nil {
		for _, c := range wanted { // later jobs must not mistake them for fetched keys
			delete(p.byKey, string(c.key))
		}
		return err
	}
	for _, c := range wanted {
		if c.exists {
			if isTree(c.key, c.original) {
				p.trees = append(p.trees, c)
			}
			p.logsCommands = p.logsCommands || c.original.Kind != store.String
			p.ctx.Store.RaiseVersion(shard.Slot(c.key), c.original.Version) // see written
			p.install(c)
			p.hasOmitted = p.hasOmitted || c.omitted > 0
		}
	}
	p.readSet, p.keyBytes = append(p.readSet, wanted...), keyBytes
	return nil
}

// copyKeys fills entries with the copies of their keys. For longest see values.go.
func (p *Workspace) copyKeys(wanted []*readEntry, longest int) error {
	if p.groups != nil {
		return p.readFromGroups(wanted, longest)
	}
	return p.view(wanted, longest, nil)
}

// accept fills an entry of the read set with the copy of its key.
func (p *Workspace) accept(c *readEntry, k keyCopy) error {
	c.original, c.exists, c.modRevision, c.deleteMark = k.Item, k.Exists, k.ModRevision, k.DeleteMark
	c.locked, c.omitted, c.shared = k.Locked, k.Omitted, k.shared
	switch {
	case p.groups != nil && p.groups.clocks[c.group].expiredEarly(c), p.isFlushed(c):
		return errConflict
	case k.shared != nil:
		return nil
	}
	return p.chargeCopy(len(k.Value))
}

// install puts the original of a key into the store.
func (p *Workspace) install(c *readEntry) {
	st, before := p.ctx.Store, p.ctx.Store.Bytes()
	st.WithoutUndo(func() {
		if c.shared != nil {
			st.InstallShared(c.shared)
		} else {
			st.Install(c.key, c.original.Value, c.original.Kind, c.original.ExpireAt, c.original.Version)
		}
	})
	if p.copied += st.Bytes() - before; p.groups != nil && c.shared == nil && len(c.original.Value) > unneededValues {
		it, _ := st.AsOf(0).Get(c.key)
		c.original.Value = it.Value // frees the response of another node
	}
}

// UsedKeys returns the number of distinct keys that the running job, or its pipeline, has used. p may be nil.
func (p *Workspace) UsedKeys() int {
	if p == nil {
		return 0
	}
	return len(p.used)
}

// validate completes the validation of a large read set. It must succeed before the reply of a job is used.
func (p *Workspace) validate() (err error) {
	if p.partial {
		p.validated, p.index = 0, 0
		err = p.view(nil, allValues, nil)
	}
	return err
}

// view calls validateAndRead, and then fn unless that is nil, on a state in which none of the keys is locked.
func (p *Workspace) view(wanted []*readEntry, longest int, fn func(*store.Store)) (err error) {
	blocked := func(l *fsm.Locks) bool {
		locked := func(c *readEntry) bool { return l.Has(shard.Slot(c.key)) }
		return slices.ContainsFunc(wanted, locked) || l != p.passedLocks && slices.ContainsFunc(p.readSet, locked)
	}
	if timeout := routing.ViewUnlocked(context.Background(), p.group, blocked, func(st *store.Store) {
		err = p.validateAndRead(st, wanted, longest)
		if err == nil && fn != nil {
			fn(st)
		}
		p.passedLocks = p.group.Locks()
	}); timeout != "" {
		return timeout
	}
	return err
}

// validateAndRead checks that the read set is still current, then reads the wanted keys from the same state. It is
// called under the state's read lock.
func (p *Workspace) validateAndRead(st *store.Store, wanted []*readEntry, longest int) error {
	if !p.group.Serves(p.slot) {
		return kv.ErrUnserved
	}
	if p.slot < shard.Slots && slices.ContainsFunc(wanted, func(c *readEntry) bool { return !p.group.Serves(shard.Slot(c.key)) }) {
		p.Isolate() // later jobs of its client must wait for it
		return errOtherGroup
	}
	if index := st.Index(); index != p.index { // at the same index nothing can have changed
		check, partial := p.trees, len(p.readSet) > smallReadSet && len(p.readSet) < 2*p.validated
		if !partial {
			check = p.readSet
		}
		for _, c := range check {
			if !c.stillValid(st) || !p.group.Serves(shard.Slot(c.key)) {
				return errConflict
			}
		}
		if p.partial = partial; !partial {
			p.validated = len(p.readSet)
		}
		p.index, p.readAt = index, st.Clock()
	}
	if p.sawExpiredField() {
		return errConflict
	}
	if p.ctx.Store == nil {
		p.openStore(p.clock(st), st.VersionsEnabled())
	}
	for _, c := range wanted {
		err := p.accept(c, copyOptions{Longest: longest}.copyOf(p.group, st, c.key, true))
		if err != nil {
			return err
		}
		if c.original.FirstFieldExpiry() != 0 {
			p.pin(c)
		}
	}
	return nil
}

// fetchNode copies a B-tree node of a collection in the read set. On a conflict, or over the memory limit, it aborts
// the running command by a panic, because the command must not see nodes of a newer version.
func (p *Workspace) fetchNode(key []byte) (out []byte) {
	switch {
	case p.fetchErr != nil: // of a key that the command has looked up by itself
	case p.groups != nil:
		out, p.fetchErr = p.readNodeFromGroups(key)
	case p.inSnapshot[store.CollectionOfTreeNode(key)]:
		out = p.snapshot.TreeNodeAt(key)
	default:
		p.fetchErr = p.view(nil, allValues, func(st *store.Store) { out = st.TreeNodeAt(key) })
	}
	p.fetchedBytes += int64(len(out))
	if most := p.copyLimit(); p.fetchErr == nil && p.fetchedBytes+p.usage.Data+p.ctx.Used.Data > most {
		p.Isolate()
		p.fetchErr = errCopies(most)
	}
	if p.fetchErr != nil {
		panic(fetchAborted{})
	}
	return out
}

// Unchanged reports whether a WATCHed key still has the mod revision that the client saw, and no earlier job of the
// batch has written it.
func (p *Workspace) Unchanged(w command.Watch) (bool, error) {
	if err := p.Fetch([][]byte{w.Key}); err != nil {
		return false, err
	}
	c := p.byKey[string(w.Key)]
	c.watched = true
	if probe.Planted(probe.WatchByRecord) {
		is, _ := p.ctx.Store.Get(c.key)
		return c.modRevision == w.Mark && bytes.Equal(is.Value, c.original.Value), nil
	}
	return c.modRevision == w.Mark && !p.written(c), nil
}

// written reports whether a job has written the key, or the key has expired by the workspace's clock. Comparing values
// would not do: a large collection can change while its key's record stays the same, and writing the same value counts
// for WATCH. Each write gets a version above those of all copied keys of its slot, and a rollback restores the old one.
func (p *Workspace) written(c *readEntry) bool {
	is, _ := p.ctx.Store.Get(c.key)
	return is.Version != c.original.Version
}
