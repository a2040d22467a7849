package group

import (
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
)

// Invariant: free space is checked before raft gets an entry, on the leader (spaceCheck) and on followers (checkSpace).
// The log store refuses nothing, because raft goes on as if a failed write had happened: it uses a configuration that is
// in no log, or keeps the end of a log that it has truncated.
//
// The leader admits an entry only if it leaves the space of its raftlog.Class, together with all entries in flight. Followers store
// such an entry with less space than that, because one that no quorum stores blocks all later ones.
//
// Entries without data (no-ops, barriers, ticks, configurations) pass. So a group whose disks are all nearly full still
// elects leaders and serves reads, unless a quorum would first have to store an earlier write, or truncate its log.
//
// Elections and reads continue without a free byte, until the ticks have used up the log's allocated space. Meanwhile reads wait 10 ms
// before a tick, so that it lasts longer. A sparse segment keeps 1 MiB for ticks, or less if under 14 MiB were free. A preallocated segment
// is given up after data is deleted, or if the space of all such segments would lift the disk above --min-free. For that sum a node assumes
// that all nodes share its disk.
//
// File systems differ. One without sparse files needs 16 MiB for each new segment. A write to a running log that finds no room waits for
// space (raftlog/retry.go).

// entryOverhead bounds the bytes that the log adds to the data of an entry.
const entryOverhead = 256

// backlogBytes is the least size of a full append. A follower that gets less is only a step behind, perhaps by a flush.
const backlogBytes = maxAppendEntries * entryOverhead

// spaceCheck admits the proposals of one batch.
type spaceCheck struct {
	group   *Group
	own     raftlog.Space
	quorum  transport.Space
	failed  bool   // the log takes nothing any more
	pending uint64 // bytes that are admitted, and may not be on disk yet
}

func (g *Group) newSpaceCheck(inFlight int64) spaceCheck {
	return spaceCheck{
		group: g, own: g.log.Space(), quorum: g.quorumSpace(), failed: hasFailed(g.log),
		pending: uint64(inFlight) + entryOverhead, //nolint:gosec // not negative
	}
}

// refusal returns why the leader's disk, or those of a quorum, take no such proposal now. Otherwise it counts the proposal.
func (c *spaceCheck) refusal(p *Proposal) kv.ReplyError {
	if len(p.Ends) == 0 {
		return ""
	}
	if c.failed {
		return kv.ErrClosing
	}
	class, bytes := raftlog.Write, c.pending+uint64(len(p.Commands)+len(p.tags))
	if c.quorum != transport.HasRoom || !c.own.Fits(class, bytes) {
		class = p.class()
	}
	fits := c.own.Fits(class, bytes)
	// A resolve step passes any report, because reads wait for it in any case. A decision does not: a refusal aborts its transaction,
	// while an entry that no quorum stores would keep the locks of all its groups.
	resolves := class == raftlog.Commit && c.group.config.ID != shard.Controller
	quorumFits := c.quorum == transport.HasRoom || c.quorum == transport.LowSpace && class != raftlog.Write || resolves
	switch {
	case fits && quorumFits:
		c.pending = bytes
		return ""
	case fits && c.group.awaitsFirstAnswers():
		return kv.ErrNotReady
	}
	// The text must not name an amount. Clients of earlier releases take any other text for the command's own result, even after a
	// try with an unknown outcome.
	return kv.ErrDiskFull
}

// class returns the rank of a proposal on a short disk.
func (p *Proposal) class() raftlog.Class {
	switch {
	case p.stepClass != raftlog.Write:
		return p.stepClass
	case p.kind == 0 && onlyReleases(p.Commands):
		return raftlog.Release
	case p.mayGoOn():
		return raftlog.Delete
	}
	return raftlog.Write
}

// onlyReleases reports whether the commands are flushes, or the fillerCommand that follows one.
func onlyReleases(commands []byte) bool {
	flushes := true
	err := fsm.EachCommand(commands, func(args [][]byte) { flushes = flushes && fsm.IsFlush(args) })
	return flushes && err == nil || string(commands) == fillerCommand
}

// checkSpace fails if a follower's disk has no room for the entries of an append. The log ends with entry last.
func (g *Group) checkSpace(args *raft.AppendEntriesRequest, last uint64) error {
	if len(args.Entries) == 0 {
		return nil
	}
	defer g.measureSpace()
	var bytes uint64
	for _, e := range args.Entries {
		bytes += uint64(len(e.Data)) + entryOverhead
	}
	space := g.log.Space()
	for _, e := range args.Entries {
		class := raftlog.Commit
		if e.Index <= args.LeaderCommitIndex && bytes >= backlogBytes {
			class = raftlog.CatchUp
		} else if e.Index <= last { // a truncation gains nothing from the allocated space
			class = raftlog.Release
		}
		if err := space.Check(class, bytes); err != nil && g.needsSpace(e, last) {
			g.refusedAt.Store(new(time.Now()))
			return err
		}
	}
	if g.refusedAt.Load() != nil {
		g.refusedAt.Store(nil)
	}
	return nil
}

// longestBackoff exceeds raft's longest pause before it repeats a failed append, 10.24 s. Up to two commit timeouts precede it.
const longestBackoff = 11 * time.Second

// awaitsRetry reports whether checkSpace has refused the latest entries, and the leader may not have tried again yet.
func (g *Group) awaitsRetry() bool {
	at := g.refusedAt.Load()
	return at != nil && time.Since(*at) < longestBackoff+2*g.config.Timing.Commit
}

func (g *Group) needsSpace(e *raft.Log, last uint64) bool {
	if e.Index <= last { // a conflict truncates the log, which starts a new segment
		var own raft.Log
		return g.log.GetLog(e.Index, &own) == nil && own.Term != e.Term
	}
	if e.Type != raft.LogCommand {
		return false
	}
	entry, err := fsm.DecodeEntry(e.Data)
	return err != nil || len(entry.Payload) > 0
}
