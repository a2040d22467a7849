package group

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// During a change of members the replicas have different configurations. Raft's dissertation (4.1, 4.2.2) has two rules
// by which a live quorum still elects a leader; hashicorp/raft follows neither. This file makes up for both.

// errRemovalRefused is the answer to the entry that removes a voter; see refuseOwnRemoval.
var errRemovalRefused = errors.New("a voter does not store its own removal before it is committed")

// admitCandidate makes raft judge a candidate by its term and log alone. Raft also refuses every candidate that is no
// voter in the local configuration, but a replica that has missed a promotion can learn of it only from a leader.
//
// Raft uses the id in a request only for that check, so any voter's id passes; it records a vote by the address. A
// removed replica still cannot disturb the group: it fails the pre-vote, because its log lacks its removal.
func (g *Group) admitCandidate(candidate *raft.RPCHeader) {
	if voters := g.voters(); len(voters) > 0 && !slices.Contains(voters, raft.ServerID(candidate.ID)) {
		candidate.ID = []byte(voters[0])
	}
}

// refuseOwnRemoval keeps the uncommitted entry that removes this voter out of its log. With that entry it would never
// campaign, and would refuse its vote to all replicas that lack the entry, although they need the vote for a quorum.
// The leader does not count this replica when it commits the entry.
func (g *Group) refuseOwnRemoval(args *raft.AppendEntriesRequest) error {
	for _, e := range args.Entries {
		// Only the leader that appended a removal sends it to the removed replica. Entries of earlier terms may be from
		// before this replica was added, and a new leader does not know yet that they are committed.
		if e.Type != raft.LogConfiguration || e.Term != args.Term || e.Index <= args.LeaderCommitIndex {
			continue
		}
		members, err := decodeMembers(e.Data)
		if err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
		if self := g.config.Replica; slices.Contains(g.voters(), self) && !slices.Contains(ReplicaIDs(members), string(self)) {
			return errRemovalRefused
		}
	}
	return nil
}

// decodeMembers is raft.DecodeConfiguration with an error instead of a panic.
func decodeMembers(data []byte) (members []raft.Server, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
	}()
	return raft.DecodeConfiguration(data).Servers, nil
}
