package balancer

import (
	"cmp"
	"encoding/json"
	"slices"

	"raftkv/kv/cluster/balancer/plan"
	"raftkv/kv/replication/group"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// lead returns group 0 if this node leads it, with a board on which nothing is of an earlier time as its
// leader.
func (co *Controller) lead() (*group.Group, error) {
	g, err := co.Cluster.LedController()
	if err == nil {
		co.Board.Begin(g.Term(), co.Cluster.Bulletin())
	}
	return g, err
}

// ServePlan makes a plan, on the controller's leader.
func (co *Controller) ServePlan() ([]byte, error) {
	g, err := co.lead()
	if err != nil {
		return nil, err
	}
	in := co.PlanInput(g)
	actions, notes := plan.Explain(in)
	out := wire.PlanStatus{Epoch: in.Map.Epoch, Balance: in.Map.Balance, Actions: inWords(actions), IfOn: inWords(nil), Notes: notes}
	if !in.Map.Balance {
		out.IfOn = inWords(plan.IfOn(in, actions))
	}
	return json.Marshal(out)
}

// inWords puts actions into words.
func inWords(actions []plan.Action) []wire.PlannedAction {
	out := []wire.PlannedAction{}
	for _, a := range actions {
		out = append(out, wire.PlannedAction{Kind: string(a.Kind), Text: a.String()})
	}
	return out
}

// ServeMigrations answers on the controller's leader.
func (co *Controller) ServeMigrations() ([]byte, error) {
	if _, err := co.lead(); err != nil {
		return nil, err
	}
	return json.Marshal(co.Board.Migrations(co.Cluster.Map()))
}

// hotParts is into how many parts the slots are divided to show all of them at once.
const hotParts = 64

// ServeHotSlots tells of nodes and slots what the leaders have reported, on the
// controller's leader.
func (co *Controller) ServeHotSlots() ([]byte, error) {
	if _, err := co.lead(); err != nil {
		return nil, err
	}
	m := co.Cluster.Map()
	now, _ := co.Board.Read()
	slots, keys := co.Board.Load(m)
	out := wire.HotStatus{Nodes: []wire.HotNode{}, Slots: []wire.HotSlot{}, Keys: []wire.HotKey{}, Parts: make([]float64, hotParts)}
	byNode, total := make(map[string]float64), 0.0
	for _, h := range slots {
		group := m.Owner[h.Slot]
		node := now.Leaders[group].Node
		byNode[node] += h.Ops()
		total += h.Ops()
		out.Parts[int(h.Slot)*hotParts/shard.Slots] += h.Ops()
		if h.Ops() > 0 {
			out.Slots = append(out.Slots, wire.HotSlot{Slot: h.Slot, Group: group, Node: node, Reads: h.Reads, Writes: h.Writes, Keys: keys[h.Slot]})
		}
	}
	slices.SortFunc(out.Slots, func(a, b wire.HotSlot) int { return cmp.Compare(b.Reads+b.Writes, a.Reads+a.Writes) })
	for _, info := range m.Nodes {
		h := wire.HotNode{Node: info.ID, Ops: byNode[info.ID]}
		if total > 0 {
			h.Factor = h.Ops * float64(len(m.Nodes)) / total
		}
		out.Nodes = append(out.Nodes, h)
	}
	return json.Marshal(out)
}
