package group

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"
)

// A leader that finds no common entry with a follower sends a snapshot, which may be older than the follower's log.
// Raft replaces the whole log with it but keeps the old last index (hashicorp/raft issue 697): it would acknowledge
// entries after a gap, and lose entries that it has acknowledged. So a snapshot that adds nothing never reaches raft,
// and entries from before the start of the local log are treated as already stored.

// errTruncated stops the node, because raft has to reload its log.
var errTruncated = errors.New("restart required: the Raft log conflicted with the leader's snapshot and was truncated")

var errNoFollower = errors.New("cannot install the snapshot: this replica is not a follower")

// install is the replica's transport.InstallFunc.
func (g *Group) install(ctx context.Context, args *raft.InstallSnapshotRequest, install func() error) error {
	if has, err := g.checkInstall(args); has || err != nil {
		return err
	}
	if args.Term < g.raft.CurrentTerm() {
		return install() // raft only answers with its term
	}
	if err := g.snapshotting.lockForInstall(ctx); err != nil {
		return err
	}
	defer g.snapshotting.unlock()
	// A candidate would note the sender as its leader and stay a candidate. Only followers forget a silent leader, so it would
	// refuse all votes if the sender died. The sender's next heartbeat makes it a follower.
	if g.raft.State() != raft.Follower {
		return errNoFollower
	}
	err := install()
	if g.raft.State() == raft.Candidate { // its timeout came between the check and the snapshot
		g.config.Transport.Repeat(&raft.AppendEntriesRequest{RPCHeader: args.RPCHeader, Term: args.Term})
	}
	return err
}

// Installing reports whether the replica makes progress with a leader's snapshot.
func (g *Group) Installing() bool { return g.config.Transport.Installing() }

// checkInstall reports whether this replica already has all entries that a leader's snapshot covers.
func (g *Group) checkInstall(args *raft.InstallSnapshotRequest) (has bool, err error) {
	term := g.raft.CurrentTerm()
	_, last := g.log.Bounds()
	index, applied := args.LastLogIndex, g.knownCommitted()
	if args.Term < term || index > max(last, applied) {
		return false, nil
	}
	if args.Term > term {
		return false, errors.New("cannot install the snapshot yet: waiting for a heartbeat from the new leader")
	}
	var own raft.Log
	switch err := g.log.GetLog(index, &own); {
	case err != nil && index <= applied:
		return true, nil // already compacted
	case err != nil:
		return false, err
	case own.Term == args.LastLogTerm:
		return true, g.log.WaitAllDurable()
	case index <= applied:
		return false, g.markDiverged(index)
	}
	if err := g.log.Storable(); err != nil {
		return false, err // truncation would fail, and the entries would be back after a restart
	}
	// These entries are uncommitted, and after the snapshot raft would keep their last index.
	g.failed.CompareAndSwap(nil, &errTruncated) // checkAppend now rejects everything
	if err := g.log.DeleteRange(index, last); err != nil {
		g.config.Logger.Error("the end of the log could not be cut off", "topic", "store", "group", g.config.ID, "index", index, "error", err)
	}
	g.stop(errTruncated)
	return false, errTruncated
}

// knownCommitted returns the highest index that is applied here, or that the replay is about to apply.
func (g *Group) knownCommitted() uint64 { return max(g.fsm.Applied(), g.replay.to) }

// skipCommitted removes committed entries from an append if raft could not match them, because the local log starts
// after them. It returns the last index of the log.
func (g *Group) skipCommitted(args *raft.AppendEntriesRequest) (last uint64) {
	first, last := g.log.Bounds()
	base := raft.Log{Index: first}
	if first == 0 { // no entry follows the snapshot
		newest := g.snapshots.Newest()
		base.Index, base.Term = newest.Index, newest.Term
	}
	known := g.knownCommitted()
	joins := first != 0 && first == known+1 // the first entry is not known to be committed
	if args.PrevLogEntry == 0 || args.PrevLogEntry >= base.Index || base.Index > known && !joins {
		return last
	}
	if first != 0 && g.log.GetLog(first, &base) != nil {
		return last
	}
	skip := base.Index
	if joins { // give it no predecessor, so that raft compares the entry itself
		skip, base = known, raft.Log{}
	}
	for len(args.Entries) > 0 && args.Entries[0].Index <= skip {
		args.Entries = args.Entries[1:]
	}
	args.PrevLogEntry, args.PrevLogTerm = base.Index, base.Term
	return last
}
