package diagnostics

import (
	"errors"
	"fmt"
	"slices"

	"raftkv/kv/cluster/reports"
	"raftkv/kv/node/metrics"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/replication/raftlog"
)

// Health is the one source of the facts about this node's condition. It makes no RPC. Status, INFO and the metrics
// show it, and the node's reports carry it to the controller, which plans and names the Sentinel master by it.
func (sr *StatusReporter) Health() reports.Health {
	h := reports.Health{Unreachable: sr.o.Unreachable()}
	for _, g := range sr.cluster.Groups() {
		h.DiskFull = h.DiskFull || errors.Is(g.Writable(), raftlog.ErrFull)
		h.SlowDisk = h.SlowDisk || g.SlowDisk()
		h.RecentlySlow = h.RecentlySlow || g.RecentlySlow()
		if g.EntriesLost() {
			h.EntriesLost = append(h.EntriesLost, g.ID())
		}
		if g.Installing() {
			h.Installing = append(h.Installing, g.ID())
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
		leader := sr.cluster.LeaderOf(id)
		return leader != "" && !slices.Contains(unreachable, leader)
	}
	return g.Leader() != "" || g.Settling()
}

// condition is one way in which a node may be unhealthy.
type condition struct {
	metrics.Condition
	text string // for people; "" if Problem has the words
}

// conditions lists all conditions, the worst first.
func (sr *StatusReporter) conditions() []condition {
	h, told := sr.Health(), sr.cluster.Bulletin()
	cuts := slices.DeleteFunc(told.Cuts(sr.cluster.Self), func(peer string) bool { return !slices.Contains(h.Unreachable, peer) })
	is := func(name string, holds bool, text string) condition {
		return condition{metrics.Condition{Name: name, Holds: holds}, text}
	}
	return []condition{
		is("disk_full", h.DiskFull, ""),
		is("slow_disk", h.SlowDisk, "its disk takes seconds for a write"),
		is("uncommitted", len(h.Uncommitted) > 0, "it leads "+groupList(h.Uncommitted)+", but cannot commit"),
		is("cut_link", len(cuts) > 0, "it cannot reach "+humanize.List(cuts)),
		is("unserved", len(h.Unserved) > 0, "it reaches no leader of "+groupList(h.Unserved)),
		is("entries_lost", len(h.EntriesLost) > 0, "its entries for "+groupList(h.EntriesLost)+" did not reach a majority"),
		is("stopping", sr.o.Stopping(), "it is stopping"),
	}
}

// degraded describes the worst condition that is no Problem, or returns "".
func (sr *StatusReporter) degraded() string {
	for _, c := range sr.conditions() {
		if c.Holds && c.text != "" {
			return c.text
		}
	}
	return ""
}

func groupList(ids []uint32) string {
	var names []string
	for _, id := range ids {
		names = append(names, fmt.Sprint("group ", id))
	}
	return humanize.List(names)
}
