package group

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
)

// During a change of members the replicas have different configurations. A replica that is no voter in its own never
// campaigns, but others may still need its vote, which it refuses if its log is newer. So a leader gives such a replica
// no entry that would put it ahead of the voters until that entry is committed. See also transport/votes.go.

// commitPoll is how often a delayed append checks the commit index; raft has no notification for it.
const commitPoll = 5 * time.Millisecond

// delayAppend waits until an append may be sent to a peer. The commit that it waits for does not depend on that peer.
// It fails once the replica has stopped leading, even without a wait: the entries may have been read from a later leader's log.
func (g *Group) delayAppend(peer raft.ServerID, args *raft.AppendEntriesRequest) error {
	committed, awaited := g.commitIndex(), uint64(0)
	for _, e := range args.Entries {
		if e.Index > committed && g.mustBeCommitted(e, args.Term, peer) {
			awaited = e.Index
		}
	}
	return g.awaitCommit(awaited, args.Term)
}

// mustBeCommitted reports whether the leader of a term may send an entry to a peer only after its commit.
func (g *Group) mustBeCommitted(e *raft.Log, term uint64, peer raft.ServerID) bool {
	// Raft begins each term with a no-op. Until that is committed, a voter may have a conflicting promotion of the peer.
	if e.Term != term || e.Type == raft.LogNoop {
		return !slices.Contains(g.voters(), peer)
	}
	// Raft sends a removed member all entries up to its removal. This leader has encoded the entry, so it decodes.
	return e.Type == raft.LogConfiguration && !slices.Contains(ReplicaIDs(raft.DecodeConfiguration(e.Data).Servers), string(peer))
}

// awaitCommit waits until an index is committed while the replica leads in a term.
func (g *Group) awaitCommit(index, term uint64) error {
	for {
		committed := g.commitIndex() // before the term: a later leader may commit another entry at this index
		if !g.leadsIn(term) {
			return raft.ErrLeadershipLost
		}
		if committed >= index {
			probe.Observe(probe.Event{Kind: probe.Committed, Group: g.config.ID, Index: index})
			return nil
		}
		time.Sleep(commitPoll)
	}
}
