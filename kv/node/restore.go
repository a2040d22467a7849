package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// A restore is a two-phase commit: the restore command stages keys in their slots, records its decision (fsm.Decision),
// and then applies the decision to each slot. This file is the recovery path for a command that dies on the way. It
// runs on the leader of the group that owns fsm.DecisionSlot.

const (
	// restoreCheckInterval is how often stalled restores are looked for. restoreTakeoverDelay is how long the restore
	// command has to apply its own decision.
	restoreCheckInterval = 500 * time.Millisecond
	restoreTakeoverDelay = 3 * time.Second
	// restoreAbandonAfter is how long an undecided restore may miss its heartbeats before it is aborted.
	restoreAbandonAfter = 30 * time.Second
	// restoreCommitTimeout bounds one attempt to apply a decision. restoreCommitParallelism is the number of slots in
	// flight.
	restoreCommitTimeout     = 30 * time.Second
	restoreCommitParallelism = 32
)

// finishRestores completes decided restores and aborts dead undecided ones, until ctx ends.
func (n *Node) finishRestores(ctx context.Context) {
	tick := time.NewTicker(restoreCheckInterval)
	defer tick.Stop()
	var since, heard map[string]time.Time
	for {
		since = n.finishStalledRestores(ctx, since)
		heard = n.abandonDeadRestores(ctx, heard, restoreAbandonAfter)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// finishStalledRestores applies the decisions that are older than restoreTakeoverDelay, and decisions to drop at once.
// It returns when each decision was first seen. since is its previous result; nil means that this node was not the
// leader then. A new leader applies all decisions without delay, because their commands may be gone.
func (n *Node) finishStalledRestores(ctx context.Context, since map[string]time.Time) map[string]time.Time {
	g := n.cluster.Group(n.routes.Owner(fsm.DecisionSlot))
	if g == nil || !g.Serving() {
		return nil
	}
	out := make(map[string]time.Time)
	for _, d := range g.State().Decisions() {
		first, known := since[d.Restore]
		if !known && since != nil {
			first = time.Now()
		}
		out[d.Restore] = first
		if !d.Drops() && time.Since(first) < restoreTakeoverDelay {
			continue
		}
		n.log.Info("completing an interrupted restore", "topic", "node", "group", g.ID(), "restore", d.Restore, "how", d.How)
		n.retryLog.Record("an interrupted restore is not complete yet", g.ID(), n.resolveRestore(ctx, d))
	}
	return out
}

// abandonDeadRestores aborts the undecided restores whose heartbeat count has not changed for after. It returns when
// each count was first seen. heard is its previous result.
func (n *Node) abandonDeadRestores(ctx context.Context, heard map[string]time.Time, after time.Duration) map[string]time.Time {
	g := n.cluster.Group(n.routes.Owner(fsm.DecisionSlot))
	if g == nil || !g.Serving() {
		return nil
	}
	out := make(map[string]time.Time)
	for restore, signs := range g.State().RestoreHeartbeats() {
		sign := fmt.Sprint(restore, " ", signs)
		first, known := heard[sign]
		if !known {
			first = time.Now()
		}
		out[sign] = first
		if time.Since(first) < after {
			continue
		}
		n.log.Info("aborting a restore whose command has stopped responding", "topic", "node", "group", g.ID(), "restore", restore)
		ctx, cancel := context.WithTimeout(ctx, restoreCommitTimeout)
		n.retryLog.Record("an abandoned restore is not aborted yet", g.ID(),
			n.resolveRestoreSlot(ctx, fsm.DecisionSlot, restore, "abandon", fmt.Sprint(signs)))
		cancel()
	}
	return out
}

// resolveRestoreSlot runs one action on the keys that a restore has staged in a slot.
func (n *Node) resolveRestoreSlot(ctx context.Context, slot uint16, restore string, how ...string) error {
	reply := n.Do(ctx, fsm.ShowCommand(shard.KeyOf(slot), restore, how...)...)
	if reply.Kind == kv.Error {
		return fmt.Errorf("restore step %q failed for slot %d: %s", strings.Join(how, " "), slot, reply.Str)
	}
	return nil
}

// resolveRestore applies a decision to all its slots, and then marks the restore as finished.
func (n *Node) resolveRestore(ctx context.Context, d fsm.Decision) error {
	ctx, cancel := context.WithTimeout(ctx, restoreCommitTimeout)
	defer cancel()
	var all sync.WaitGroup
	var mu sync.Mutex
	var failed error
	room := make(chan struct{}, restoreCommitParallelism)
	for slot := range shard.Each(d.Slots) {
		room <- struct{}{}
		all.Go(func() {
			defer func() { <-room }()
			if err := n.resolveRestoreSlot(ctx, slot, d.Restore, d.How); err != nil {
				mu.Lock()
				defer mu.Unlock()
				failed = err
			}
		})
	}
	all.Wait()
	if failed != nil {
		return errors.Join(failed, ctx.Err())
	}
	return n.resolveRestoreSlot(ctx, fsm.DecisionSlot, d.Restore, "end")
}
