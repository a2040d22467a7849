package group

import (
	"errors"

	"raftkv/kv/wire"
)

// Campaign makes this replica start an election at once, without a pre-vote. It is for injected faults.
func (g *Group) Campaign() error {
	switch g.role() {
	case wire.RoleLeader:
		return errors.New("cannot start an election: the replica is already the leader")
	case wire.RoleLearner:
		return errors.New("cannot start an election: the replica is not a voter")
	case wire.RoleCandidate: // Raft ignores the order in this state, so only an election that has already begun counts
		if g.config.Transport.PreVoteTerm() > g.raft.CurrentTerm() {
			return errors.New("cannot start an election: the replica is still waiting for pre-vote replies")
		}
	}
	g.config.Transport.Campaign()
	return nil
}
