package diagnostics

import (
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/view"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// lostGroups lists the groups that can never elect a leader again. The map alone does not show that: it has
// dropped the lost replicas, which Raft still counts.
func (sr *StatusReporter) lostGroups() (out []wire.Problem) {
	m := sr.cluster.Map()
	for _, placed := range m.DataGroups() {
		if placed.Founded && sr.isLost(m, &placed) {
			out = append(out, wire.Problem{Kind: wire.ProblemLostGroup, Groups: []uint32{placed.ID},
				Text: fmt.Sprintf("%s: group %d stays down. `raftkv recover` saves the remaining data; a group without slots can be removed",
					wire.LostGroupProblem, placed.ID)})
		}
	}
	return out
}

func (sr *StatusReporter) isLost(m *shard.Map, placed *shard.Group) bool {
	if len(placed.Replicas) == 0 { // one node is enough to say so
		_, err := sr.cluster.ControllerIfLeader()
		return err == nil
	}
	g := sr.cluster.Group(placed.ID)
	if g == nil || g.Leader() != "" || g.Settling() {
		return false
	}
	voters := view.Voters(g.Servers())
	left := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool {
		r := placed.On(shard.NodeOf(id))
		return shard.CreationEpoch(id) <= m.Epoch && (r == nil || r.ID != string(id))
	})
	// A replica that has left the map may have missed the later configurations.
	return slices.Contains(left, g.Replica()) && len(left) <= len(voters)/2
}
