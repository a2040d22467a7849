package txn

import (
	"context"
	"slices"
	"time"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
)

// After a conflict the coordinator runs its jobs again under the locks of their slots. Nobody else can read or write a
// locked key, and it stays in the state after its deadline. So the workspace copies it as of its group's clock
// (groupclocks.go), and need not validate it: the next prepare step is accepted only if the locks have stayed.
//
// But the effects run at the time of that step, when the key may have expired. So each key that a write names is either
//
//	rewritten  its first write is logged as its whole new value, and its deadline is set again at the end, or
//	validated  as without locks. That fails only if the key, or a field that the job has used, expires meanwhile.
//
// Keys that expire soon are rewritten, unless they are large, streams or hashes with deadlines of fields, or the effects are
// large already.

const (
	// expiresSoon is longer than a run under locks usually takes.
	expiresSoon = 10 * time.Second
	// maxRewrittenValue is the size of the largest value that is rewritten, in bytes.
	maxRewrittenValue = 64 << 10
)

// HoldsLocks reports whether the jobs run under the locks of their own transaction. p may be nil.
func (p *Workspace) HoldsLocks() bool { return p.SpansGroups() && p.groups.locked }

// CheckDeadline returns an error if the jobs have run under locks for too long, or the running one must leave (onegroup.go).
// p may be nil.
func (p *Workspace) CheckDeadline() error {
	if p.HoldsLocks() && time.Now().After(p.groups.deadline) {
		return abortError{ErrTooManyConflicts}
	}
	if p != nil && p.marks.oneGroup && p.groups.brief.Err() != nil {
		return errUnavailable
	}
	return nil
}

// Context returns the context for a script. It ends when CheckDeadline would fail. p may be nil.
func (p *Workspace) Context(parent context.Context) (context.Context, context.CancelFunc) {
	if p != nil && p.marks.oneGroup {
		parent = p.groups.brief
	}
	if !p.SpansGroups() || p.groups.deadline.IsZero() {
		return parent, func() {}
	}
	return context.WithDeadlineCause(parent, p.groups.deadline, abortError{ErrTooManyConflicts})
}

// needsRewrite reports whether a write within one group is to be logged as the whole values of its keys.
func (p *Workspace) needsRewrite(cmd command.Parsed) bool {
	large := func(key []byte) bool { return isTree(key, p.byKey[string(key)].original) }
	return p.groups.locked && !cmd.Spec.ReadsStreams() && slices.ContainsFunc(cmd.Keys, p.mustRewrite) && !slices.ContainsFunc(cmd.Keys, large)
}

// usedUnlockedKey reports whether more locks could have prevented a conflict of the run.
func (p *Workspace) usedUnlockedKey() bool {
	return slices.ContainsFunc(p.readSet, func(c *readEntry) bool { return !c.locked })
}

// mustRewrite reports whether the next write of a fetched key is to be logged as its whole value.
func (p *Workspace) mustRewrite(key []byte) bool {
	c := p.byKey[string(key)]
	at := c.original.ExpireAt
	if !c.locked || c.rewritten || c.validated || at == 0 || at > p.groups.clocks[c.group].now+expiresSoon.Milliseconds() {
		return false
	}
	it, hasRoom := c.original, p.size < p.maxSize/4
	return hasRoom && !isTree(key, it) && len(it.Value) <= maxRewrittenValue && it.Kind != store.Stream && it.FirstFieldExpiry() == 0
}

// noteRewritten records that the log has a key's whole value, so that later commands do not depend on its deadline.
func (p *Workspace) noteRewritten(key []byte) {
	if c := p.byKey[string(key)]; c.locked && !c.rewritten {
		c.rewritten, p.rewritten = true, append(p.rewritten, c)
	}
}

// undoRewrites is the part of a rollback that keeps the first n calls of noteRewritten.
func (p *Workspace) undoRewrites(n int) {
	for _, c := range p.rewritten[n:] {
		c.rewritten = false
	}
	p.rewritten = slices.Delete(p.rewritten, n, len(p.rewritten))
}

// noteEffectOn records that a logged command depends on the current values of keys.
func (p *Workspace) noteEffectOn(keys ...[]byte) {
	for _, key := range keys {
		c := p.byKey[string(key)]
		c.validated = c.validated || !c.rewritten
	}
}
