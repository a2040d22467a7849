package node

import (
	"fmt"

	"raftkv/kv/replication/raftlog"
	"raftkv/shard"
)

// closeDiverged closes replicas that have diverged from their groups, and notes that they need empty replacements. Their
// files are intact, so only that note keeps them closed: an open one could be elected, and make all others diverge.
func (n *Node) closeDiverged() {
	for _, g := range n.cluster.Groups() {
		err := g.Diverged()
		if err == nil && n.slotChecker.Superseded(g) {
			err = fmt.Errorf("%s is %w: the replica comes from an outdated data folder and is missing Raft membership changes",
				n.folder.Group(g.ID()), raftlog.ErrDamaged)
			n.log.Error("a replica from an old data folder is closed", "topic", "membership", "group", g.ID(), "error", err)
		}
		if err == nil {
			continue
		}
		id, replica := g.ID(), string(g.Replica())
		n.closeReplica(g)
		if id == shard.Controller {
			n.member.SetReplica("") // member.Keep asks for another id
			n.keepHurt(replica, err)
			continue
		}
		n.diverged[id] = hurt{replica, err}
		// openPlaced deals only with a replica that the map still has. Another one would serve again after a restart.
		m := n.cluster.Map()
		if m.Epoch < shard.CreationEpoch(replica) {
			continue
		}
		if placed := m.Group(id); placed == nil || placed.On(n.config.ID) == nil || placed.On(n.config.ID).ID != replica {
			n.retryLog.Record("an outdated replica is not moved aside", id, n.folder.Quarantine(id, replica, err))
		}
	}
}
