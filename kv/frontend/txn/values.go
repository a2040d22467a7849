package txn

import (
	"fmt"

	"raftkv/kv"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
)

// This file bounds the memory of the values in a workspace:
//
//   - A long value of a local replica is shared with its state.
//   - A value that no command has needed yet is omitted: the store has the key with an empty value.
//   - All other values and B-tree nodes are copies. They count against the limit of the workspace. Reads that run side by
//     side share that limit, and beyond it run one at a time: in Runner.Read, or across groups at the coordinator.
//   - In one group only B-tree nodes make a job fail. A job whose values exceed the limit runs in a workspace of its own, and
//     leaves a transaction across groups for that (onegroup.go).

// The longest values that a fetch copies, in bytes. Longer ones are omitted.
const (
	allValues        = 0
	unneededValues   = 64
	prefetchedValues = 8 << 10
)

// ignoresValues lists the commands that never look at the old values of their keys.
var ignoresValues = map[string]bool{"del": true, "exists": true, "mset": true, "msetnx": true, "touch": true, "type": true, "unlink": true}

func isTree(key []byte, it store.Item) bool {
	if it.Kind == store.String {
		return false
	}
	_, large := store.CollectionOf(key, it)
	return large
}

// fetchValues is Fetch for a command that needs the values of the keys.
func (p *Workspace) fetchValues(keys [][]byte) error {
	if err := p.fetch(keys, allValues); err != nil || !p.hasOmitted {
		return err
	}
	var again []*readEntry
	for _, key := range keys {
		if c := p.byKey[string(key)]; c.omitted > 0 && !p.replaced(c) {
			again = append(again, &readEntry{key: c.key})
		}
	}
	if len(again) == 0 {
		return nil
	}
	if err := p.copyKeys(again, allValues); err != nil {
		return err
	}
	for _, whole := range again {
		c := p.byKey[string(whole.key)]
		if whole.modRevision != c.modRevision {
			return errConflict
		}
		c.original, c.omitted, c.shared = whole.original, 0, whole.shared
		p.install(c)
	}
	return nil
}

// replaced is like written, but does not depend on the clock of the running command.
func (p *Workspace) replaced(c *readEntry) bool {
	is, _ := p.ctx.Store.AsOf(0).Get(c.key)
	return is.Version != c.original.Version
}

// noteFreed counts the omitted values that a write of keys has deleted or replaced, for Growth.
func (p *Workspace) noteFreed(keys [][]byte) {
	for i := 0; p.hasOmitted && i < len(keys); i++ {
		if c := p.byKey[string(keys[i])]; c.omitted > 0 && !c.freed && p.replaced(c) {
			c.freed, p.freed = true, append(p.freed, c)
			p.freedBytes += int64(c.omitted)
		}
	}
}

// undoFreed is the part of a rollback that keeps the first n values of noteFreed.
func (p *Workspace) undoFreed(n int) {
	for _, c := range p.freed[n:] {
		c.freed = false
		p.freedBytes -= int64(c.omitted)
	}
	p.freed = p.freed[:n]
}

// chargeCopy accounts for bytes that were copied from a group.
func (p *Workspace) chargeCopy(bytes int) error {
	p.copiedBytes += int64(bytes)
	most, together := p.copyLimit(), int64(0)
	if p.copiedByReads != nil {
		together = p.copiedByReads.Add(int64(bytes))
	}
	if bytes == 0 {
		return nil
	}
	over := p.copiedBytes+p.usage.Data > most
	if over {
		p.Isolate()
	}
	switch {
	case over && p.marks.oneGroup:
		return errUnavailable
	case over && p.groups != nil:
		return errCopies(most)
	case together > most:
		p.overSharedLimit = true
		return errConflict
	}
	return nil
}

func (p *Workspace) copyLimit() int64 { return max(p.limit.Data, p.limit.Reply) }

func errCopies(limit int64) kv.ReplyError {
	return kv.ReplyError(fmt.Sprintf("OOM the script or transaction needs more than %d bytes for copies of the collections"+
		" and strings that it uses (flag --max-memory); nothing was done", limit))
}

// Inspect calls fn with a key of a workspace over several groups, for OBJECT and MEMORY. Unlike these commands it waits
// for no locks, which may be the job's own.
func (p *Workspace) Inspect(key []byte, fn func(*execute.Ctx, store.Item, bool) kv.Reply) (kv.Reply, error) {
	keys := [][]byte{key}
	if err := p.fetchValues(keys); err != nil {
		return kv.Reply{}, err
	}
	p.beginCommand(keys)
	defer p.endCommand()
	p.ctx.OnExpiredField = nil
	it, found := p.ctx.Store.Get(key)
	reply := untilFetchFails(func() kv.Reply { return fn(&p.ctx, it, found) })
	return reply, p.fetchErr
}

// Frequency returns the access frequency that the group of a fetched key keeps for LFU eviction.
func (p *Workspace) Frequency(key []byte) (int64, error) {
	id := p.groups.groupOf(key)
	responses, err := p.readGroups(map[uint32]*readRequest{id: {FrequencyOf: key}})
	if err != nil {
		return 0, err
	}
	return responses[id].Frequency, nil
}
