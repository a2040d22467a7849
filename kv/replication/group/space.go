package group

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/replication/transport"
)

// Invariant: free space is checked before raft gets an entry, on the leader (spaceRefusal) and on followers (checkSpace).
// The log store refuses nothing, because raft goes on as if a failed write had happened: it uses a configuration that is
// in no log, or keeps the end of a log that it has truncated.
//
// Entries without data (no-ops, barriers, ticks, configurations) pass. So a group whose disks are all nearly full still
// elects leaders and serves reads, unless a quorum would first have to store an earlier write, or truncate its log.

// spaceRefusal returns why the leader's disk, or those of a quorum, take no such proposal now, or "".
func (g *Group) spaceRefusal(p *Proposal) kv.ReplyError {
	if len(p.Ends) == 0 {
		return ""
	}
	switch err, quorum := g.log.Writable(), g.quorumSpace(); {
	case err == nil && quorum == transport.HasRoom, quorum < transport.NoSpace && p.mayGoOn() && g.log.Deletable():
		return ""
	case err == nil && g.awaitsFirstAnswers():
		return kv.ErrNotReady
	case err == nil, errors.Is(err, raftlog.ErrFull):
		return kv.ErrDiskFull
	}
	return kv.ErrClosing
}

// checkSpace fails if a follower's disk has no room for the entries of an append. The log ends with entry last.
func (g *Group) checkSpace(entries []*raft.Log, last uint64) error {
	if len(entries) == 0 {
		return nil
	}
	g.measureSpace()
	err := g.log.Storable()
	if err == nil || !slices.ContainsFunc(entries, func(e *raft.Log) bool { return g.needsSpace(e, last) }) {
		if g.refusedAt.Load() != nil {
			g.refusedAt.Store(nil)
		}
		return nil
	}
	g.refusedAt.Store(new(time.Now()))
	return err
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
