package group

import (
	"errors"

	"raftkv/kv/wire"
)

// Campaign makes this replica start an election at once, without a pre-vote. It is for injected faults.
func (g *Group) Campaign() error {
	switch g.role() {
	case wire.RoleLeader:
		return errors.New("it leads already")
	case wire.RoleLearner:
		return errors.New("it has no vote")
	}
	g.config.Transport.Campaign()
	return nil
}
