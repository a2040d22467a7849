package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// During a change of members the replicas have different configurations. A replica that is no voter in its own never
// campaigns, but others may still need its vote, which it refuses if its log is newer. So a leader gives such a replica
// no entry that would put it ahead of the voters until that entry is committed. See also transport/votes.go.

// commitPoll is how often a delayed append checks the commit index; raft has no notification for it.
const commitPoll = 5 * time.Millisecond

// delayAppend waits until an append may be sent to a peer. It fails if the replica stops leading meanwhile. The commit
// that it waits for does not depend on that peer.
func (g *Group) delayAppend(peer raft.ServerID, args *raft.AppendEntriesRequest) error {
	for _, e := range args.Entries {
		if e.Term != args.Term || e.Index <= args.LeaderCommitIndex {
			continue
		}
		// Raft begins each term with a no-op. It sends a removed member all entries up to the removal.
		if e.Type == raft.LogNoop && !slices.Contains(g.voters(), peer) || e.Type == raft.LogConfiguration && !lists(e, peer) {
			if err := g.awaitCommit(e); err != nil {
				return err
			}
		}
	}
	return nil
}

// lists reports whether a configuration entry has a member. This leader has encoded the entry, so it decodes.
func lists(configuration *raft.Log, id raft.ServerID) bool {
	return slices.Contains(ReplicaIDs(raft.DecodeConfiguration(configuration.Data).Servers), string(id))
}

// awaitCommit waits until an entry that this leader has appended is committed.
func (g *Group) awaitCommit(e *raft.Log) error {
	for {
		committed := g.raft.CommitIndex() // before the term: a later leader may commit another entry at this index
		if g.raft.State() != raft.Leader || g.raft.CurrentTerm() != e.Term {
			return fmt.Errorf("entry %d is not sent: %w", e.Index, raft.ErrLeadershipLost)
		}
		if committed >= e.Index {
			return nil
		}
		time.Sleep(commitPoll)
	}
}
