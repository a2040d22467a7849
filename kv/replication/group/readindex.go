package group

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/platform/probe"
	"raftkv/kv/replication/fsm"
)

// Linearizable reads by read index (Raft dissertation, section 6.4). They need no log entry, no lease and no synchronized clocks.
//
// Invariants:
//
//   - A leader serves only after it has applied an entry of its own term (leadership.go). So its commit index covers
//     every write that an earlier leader has acknowledged.
//   - A read uses a round that began after the read did (readrounds.go).
//   - A round succeeds only if a quorum has answered, in the leader's term, messages that were sent after the round began
//     (acks.go). So no later leader existed when it began.
//   - The state is read only after the commit index of that moment is applied. No replica applies an entry above
//     the leader's commitIndex, so a read need not wait for an entry that the leader is still syncing (durable.go).

// ReadMode says what a read may rely on.
type ReadMode uint8

// The modes of reads.
const (
	// Linearizable reads see every write that was acknowledged before they
	// began. They cost one confirmation, which all waiting reads share.
	Linearizable ReadMode = iota
	// Stale reads see whatever this replica has applied.
	Stale
	// Resolved reads are linearizable, and also wait for the transaction that is prepared at the read index, which may
	// have committed. They are for readers of many keys that do not check the locks of each slot.
	Resolved
	// Prompt reads are linearizable, but fail soon on a follower that lags. They are for readers that can ask the leader
	// instead. On a follower each costs a confirmation of its own.
	Prompt
)

// ReadIndex waits until the local state may be read: as soon as it returns nil,
// the state has every write that was acknowledged before the call. On a leader
// leadership is confirmed; on a follower the leader is asked. Errors are
// definite: nothing was read.
func (g *Group) ReadIndex(ctx context.Context, mode ReadMode) error {
	if err := g.fsm.Err(); err != nil {
		return kv.ErrNotReady
	}
	if mode == Stale {
		return nil
	}
	if !probe.Audited() {
		return g.confirmRead(ctx, mode)
	}
	served := g.probeRead()
	err := g.confirmRead(ctx, mode)
	if err == nil {
		served()
	}
	return err
}

// ReadIndexForKeys is a linearizable ReadIndex that needs no log entry although keys are due to expire. It returns the group's time of
// its round, in Unix ms. Inside View, the caller must check that none of its keys is due by then (store.Store.KeyOutdated). If one is,
// the caller must start again with ReadIndex. It must not treat the key as missing: a later leader's time may be earlier.
func (g *Group) ReadIndexForKeys(ctx context.Context) (now int64, _ error) {
	if g.fsm.Err() != nil {
		return 0, kv.ErrNotReady
	}
	served := func() {}
	if probe.Audited() {
		served = g.probeRead()
	}
	round := g.keyReads.forRole(g.Serving()).join(ctx)
	if round.err != "" {
		return 0, round.err
	}
	served()
	return round.now, nil
}

func (g *Group) confirmRead(ctx context.Context, mode ReadMode) error {
	leads := g.Serving()
	if !leads && mode == Prompt {
		return g.confirmPromptly(ctx)
	}
	err := g.reads.forRole(leads).join(ctx).err
	if err == "" && mode == Resolved {
		err = g.Locks().Wait(ctx, time.Now().Add(fsm.LockTimeout))
	}
	if err != "" {
		return err
	}
	return nil
}

// timedLeaderRound takes the time at the start of the round. A key that expires during the round was alive when its reads began.
func (g *Group) timedLeaderRound(ctx context.Context, policy tickPolicy) roundResult {
	if !g.Serving() { // only a leader knows the group's time
		return roundResult{err: g.whyNotServing()}
	}
	now := g.now().UnixMilli()
	return roundResult{g.leaderRound(ctx, policy), now}
}

// confirmLeader is a leader's round. It returns "" when the state has every write that was acknowledged before the call.
func (g *Group) confirmLeader(ctx context.Context, policy tickPolicy) kv.ReplyError {
	start := time.Now()
	term := g.serving.Load()
	if term == 0 {
		return g.whyNotServing()
	}
	// If this replica is still the leader, every acknowledged write is at or below this index.
	commit := g.commitIndex()
	if err := g.expireForRead(ctx, policy); err != "" {
		return err
	}
	// Send heartbeats to find out whether it is. Raft's VerifyLeader would also count one that was sent before start.
	g.config.Transport.Confirm(g.acks.promptest(g.Servers()), term)
	if err := g.awaitQuorum(ctx, term, start, g.voters); err != "" {
		return err
	}
	if err := g.fsm.WaitApplied(ctx, commit); err != nil {
		return kv.ErrNoQuorum
	}
	return ""
}

// awaitQuorum waits until a quorum of the voters has answered, in term, messages that were sent at or after start.
func (g *Group) awaitQuorum(ctx context.Context, term uint64, start time.Time, voters func() []raft.ServerID) kv.ReplyError {
	for {
		confirmed, changed := g.acks.confirmed(term, voters(), start)
		// A leadership transfer clears serving: its target may win at any moment, without waiting for a timeout.
		if g.serving.Load() != term {
			return g.whyNotServing()
		}
		// The quorum includes the leader itself. In a later term it may have voted for another leader, and serving is
		// cleared only some time after that.
		if g.hasLeftTerm(term) {
			return g.whyNotServing()
		}
		if !confirmed.Before(start) {
			return ""
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return kv.ErrNoQuorum
		}
	}
}
