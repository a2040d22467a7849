package doctor

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"raftkv/kv/admin/summary"
	"raftkv/kv/wire"
)

// Cluster checks a cluster. Its health is judged by package summary alone, so the findings and their advice agree with
// `raftkv status`. command builds a command line for this cluster.
func Cluster(s *summary.Scene, command func(words ...string) string) []Finding {
	advice := s.Headline.Text
	switch s.Headline.Severity {
	case summary.Healthy:
		advice = "see the nodes' logs"
	case summary.Critical:
		advice = strings.TrimSpace(advice + " " + s.Headline.Detail)
	}
	if s.Headline.Advice != "" {
		advice += " To fix: " + s.Headline.Advice
	}
	return []Finding{checkNodes(s, advice), checkLeaders(s.Status, advice, command), checkReplicas(s), checkFaultTolerance(s),
		checkVersions(s.Status, command), checkCertificates(s.Status)}
}

func checkNodes(s *summary.Scene, advice string) Finding {
	var found []string
	for _, n := range s.Nodes {
		if why := n.State.UnavailableReason(); why != "" {
			found = append(found, n.ID+" "+why)
		}
		for _, p := range n.Problems {
			found = append(found, n.ID+": "+p.Text)
		}
		if n.Degraded != "" && n.State.UnavailableReason() == "" {
			found = append(found, n.ID+": "+n.Degraded)
		}
		if n.NeedsRecovery() {
			advice = "see docs/recovery.md"
		}
	}
	if len(found) > 0 {
		return newFinding("nodes", strings.Join(found, "; "), advice, "")
	}
	return newFinding("nodes", fmt.Sprintf("%d of %d answer", len(s.Nodes), len(s.Nodes)), "", "")
}

// checkLeaders checks that every group has a leader, and that one node does not lead all of several groups.
func checkLeaders(s wire.Status, advice string, command func(words ...string) string) Finding {
	leads, led := make(map[string]int), 0
	for _, g := range s.Groups {
		if g.Leader == "" {
			return newFinding("leaders", fmt.Sprintf("group %d has none", g.ID), advice, "")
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

func checkReplicas(s *summary.Scene) Finding {
	for _, g := range s.Status.Groups {
		for _, r := range g.Replicas {
			if n := s.Node(r.Node); r.Damaged || n != nil && (n.State == summary.Starting || slices.Contains(n.Lagging, g.ID)) {
				return newFinding("replicas", fmt.Sprintf("the replica of group %d on %s is behind", g.ID, r.Node), "", "wait for it before you stop another node")
			}
		}
	}
	return newFinding("replicas", "all replicas on available nodes have caught up", "", "")
}

// checkFaultTolerance reports how many more nodes may fail.
func checkFaultTolerance(s *summary.Scene) Finding {
	switch {
	case s.FaultTolerance < 0:
		return newFinding("copies", "no node has sent the shard map", "", "run this command again")
	case slices.ContainsFunc(s.Groups, func(g summary.Group) bool { return g.Leader == "" }):
		return newFinding("copies", "some keys are unavailable now", "", "stop no node until all are available and have caught up")
	case s.FaultTolerance == 0 && s.Status.Copies > 2 && len(s.Nodes) > 2:
		return newFinding("copies", summary.FaultToleranceText(0), "", "stop no node until all are available and have caught up")
	}
	return newFinding("copies", summary.FaultToleranceText(s.FaultTolerance), "", "")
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
