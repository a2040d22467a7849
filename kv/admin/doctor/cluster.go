package doctor

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/wire"
)

// Cluster checks a cluster's status. Unavailable nodes are taken from seen, so the result agrees with `raftkv status`.
// command builds a command line for this cluster.
func Cluster(s wire.Status, seen *summary.Scene, command func(words ...string) string) []Finding {
	return []Finding{checkNodes(seen), checkLeaders(s, seen, command), checkReplicas(s), checkFaultTolerance(s), checkVersions(s, command), checkCertificates(s)}
}

func checkNodes(s *summary.Scene) Finding {
	var away, ill []string
	for _, n := range s.Nodes {
		switch why := n.State.UnavailableReason(); {
		case n.NeedsRecovery():
			return newFinding("nodes", n.ID+": "+n.Problem, "see docs/recovery.md", "")
		case why != "":
			away = append(away, n.ID+" "+why)
		case n.Problem != "" || n.Degraded != "":
			ill = append(ill, n.ID+": "+cmp.Or(n.Problem, n.Degraded))
		}
	}
	switch {
	case len(away) > 0:
		return newFinding("nodes", strings.Join(away, ", "), "start the nodes that are down, and check the logs of the others", "")
	case len(ill) > 0:
		return newFinding("nodes", strings.Join(ill, "; "), "see that node's log", "")
	}
	return newFinding("nodes", fmt.Sprintf("%d of %d answer", len(s.Nodes), len(s.Nodes)), "", "")
}

// AllGroupsHaveLeaders reports whether every group has a leader. It is false for a moment during an election.
func AllGroupsHaveLeaders(s wire.Status) bool {
	return !slices.ContainsFunc(s.Groups, func(g wire.GroupStatus) bool { return g.Leader == "" })
}

// checkLeaders checks that every group has a leader, and that one node does not lead all of several groups.
func checkLeaders(s wire.Status, seen *summary.Scene, command func(words ...string) string) Finding {
	leads, led := make(map[string]int), 0
	for _, g := range s.Groups {
		if damaged := seen.DamagedOf(g.ID); g.Leader == "" && len(damaged) > 0 {
			return newFinding("leaders", fmt.Sprintf("group %d has none, and its files on %s are damaged", g.ID, humanize.List(damaged)),
				"start the other nodes that hold it; if that does not help, stop all nodes and recover the intact data from their folders: `raftkv recover --also`", "")
		}
		if g.Leader == "" {
			return newFinding("leaders", fmt.Sprintf("group %d has none", g.ID), "start the nodes that hold it: `"+command("status", "--all")+"` names them", "")
		}
		if len(g.Slots) > 0 {
			leads[g.Leader]++
			led++
		}
	}
	for node, n := range leads {
		if n == led && led > 2 && len(s.Nodes) > 2 {
			return newFinding("leaders", node+" leads all groups", "", "`"+command("balance", "plan")+"` tells why the balancer leaves it so")
		}
	}
	return newFinding("leaders", "all groups have one", "", "")
}

// maxReplicaLag is the number of entries that a replica may lack and still count as caught up.
const maxReplicaLag = 1000

func checkReplicas(s wire.Status) Finding {
	for _, g := range s.Groups {
		committed := uint64(0)
		for _, r := range g.Replicas {
			committed = max(committed, r.Commit)
		}
		for _, r := range g.Replicas {
			if r.Damaged || r.Role != wire.RoleUnknown && r.Applied+maxReplicaLag < committed {
				return newFinding("replicas", fmt.Sprintf("the replica of group %d on %s is behind", g.ID, r.Node), "", "wait for it before you stop another node")
			}
		}
	}
	return newFinding("replicas", "all replicas that answer have caught up", "", "")
}

// checkFaultTolerance reports how many more nodes may fail.
func checkFaultTolerance(s wire.Status) Finding {
	switch {
	case s.Copies == 0:
		return newFinding("copies", "the node that was asked runs an older program, and does not tell how many nodes may die", "", "")
	case s.MayDie == 0 && s.Copies > 2 && len(s.Nodes) > 2:
		return newFinding("copies", summary.FaultToleranceText(s.MayDie), "", "start the nodes that are away, or wait until new copies have caught up")
	}
	return newFinding("copies", summary.FaultToleranceText(s.MayDie), "", "")
}

func checkVersions(s wire.Status, command func(words ...string) string) Finding {
	var all []string
	finish := true
	for _, n := range s.Nodes {
		if n.State == wire.NodeUp && !slices.Contains(all, n.Version) {
			all = append(all, n.Version)
		}
		finish = finish && n.State == wire.NodeUp && n.Level > s.FeatureLevel
	}
	detail := strings.Join(all, ", ")
	switch {
	case len(all) > 1:
		return newFinding("versions", detail, "", "upgrade the other nodes, too")
	case finish && len(all) > 0:
		return newFinding("versions", detail, "", "`"+command("upgrade", "--finish")+"` enables the new features")
	}
	return newFinding("versions", detail, "", "")
}

// renewAdvice says what to do about a certificate.
const renewAdvice = "replace its files, as `raftkv cert --renew HOST` does; the node reads them again"

func checkCertificates(s wire.Status) Finding {
	detail := "the nodes have none"
	least := math.MaxInt
	for _, n := range s.Nodes {
		if c := n.Certificate; c != nil && c.DaysLeft < least {
			least = c.DaysLeft
			detail = fmt.Sprintf("%s's is valid for %d days", n.ID, c.DaysLeft)
			if least < 0 {
				return newFinding("certificates", n.ID+"'s has ended", renewAdvice, "")
			}
		}
	}
	if least < certExpiryWarningDays {
		return newFinding("certificates", detail, "", renewAdvice)
	}
	return newFinding("certificates", detail, "", "")
}
