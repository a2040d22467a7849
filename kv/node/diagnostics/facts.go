package diagnostics

import (
	"errors"
	"slices"

	"raftkv/kv/cluster/reports"
	"raftkv/kv/replication/raftlog"
)

// Health is the one source of the facts about this node's condition. It makes no RPC. The node's reports carry it to the
// controller.
func (sr *StatusReporter) Health() reports.Health {
	h := reports.Health{Unreachable: sr.o.Unreachable()}
	for _, g := range sr.cluster.Groups() {
		h.DiskFull = h.DiskFull || errors.Is(g.Writable(), raftlog.ErrFull)
		h.SlowDisk = h.SlowDisk || g.SlowDisk()
		if g.EntriesLost() {
			h.EntriesLost = append(h.EntriesLost, g.ID())
		}
		if g.Stalled() {
			h.Uncommitted = append(h.Uncommitted, g.ID())
		}
	}
	for _, placed := range sr.cluster.Map().DataGroups() {
		if placed.Founded && !sr.reachesLeader(placed.ID, h.Unreachable) {
			h.Unserved = append(h.Unserved, placed.ID)
		}
	}
	return h
}

func (sr *StatusReporter) reachesLeader(id uint32, unreachable []string) bool {
	g := sr.cluster.Group(id)
	if g == nil {
		return !slices.Contains(unreachable, sr.cluster.LeaderOf(id))
	}
	return g.Leader() != "" || g.Settling()
}
