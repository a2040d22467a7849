package balancer

import (
	"time"

	"raftkv/kv/cluster/balancer/plan"
	"raftkv/shard/heat"
)

// minHotSlotOps is the rate, in operations a second, below which no slot counts as hot: any node can serve that.
const minHotSlotOps = 1000

// HotSlot is a slot with more load than all others together. Moving slots cannot relieve it.
type HotSlot struct {
	Slot          uint16
	Node          string // the leader of its group
	Ops, TotalOps float64
	At            time.Time // when the planner saw it; zero if there is no hot slot
}

// HotSlot returns the hot slot that this node's last plan found.
func findHotSlot(in plan.Input, all []heat.SlotHeat) (hot HotSlot) {
	for _, h := range all {
		hot.TotalOps += h.Ops()
		if h.Ops() > hot.Ops {
			hot.Slot, hot.Ops = h.Slot, h.Ops()
		}
	}
	if hot.Ops < minHotSlotOps || hot.Ops < hot.TotalOps/2 || len(in.Nodes) < 2 {
		return HotSlot{}
	}
	hot.Node, hot.At = in.Leaders[in.Map.Owner[hot.Slot]], in.Now
	return hot
}

// HotSlot returns the one that the last plan here has seen.
func (co *Controller) HotSlot() HotSlot {
	co.planning.mu.Lock()
	defer co.planning.mu.Unlock()
	return co.planning.hot
}
