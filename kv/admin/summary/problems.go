package summary

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/kv/wire"
)

func (n *Node) has(kinds ...wire.ProblemKind) bool {
	return slices.ContainsFunc(n.Problems, func(p wire.Problem) bool { return slices.Contains(kinds, p.Kind) })
}

// NeedsRecovery reports whether the node has an empty or an old data folder, or reports a lost group.
func (n *Node) NeedsRecovery() bool {
	return n.has(wire.ProblemEmptyFolder, wire.ProblemMissingSlots, wire.ProblemOutdatedSlots, wire.ProblemLostGroup)
}

// nodeReportedIssues reports all problems that nodes have found themselves, such as a full disk.
func nodeReportedIssues(s *Scene) (out []issue) {
	for _, n := range s.Nodes {
		for _, p := range n.Problems {
			found := problemIssue(s, &n, &p)
			found.problem = p.Kind
			out = append(out, found)
		}
	}
	return out
}

func problemIssue(s *Scene, n *Node, p *wire.Problem) issue {
	r, say := rankNodeProblem, Headline{Severity: Degraded, Text: fmt.Sprintf("%s has a problem: %s.", n.ID, strings.TrimSuffix(p.Text, "."))}
	switch p.Kind {
	case wire.ProblemEmptyFolder, wire.ProblemMissingSlots, wire.ProblemLostGroup: // they cause other issues, and name the remedy
		r, say.Severity = rankRecoveryNeeded, Critical
	case wire.ProblemOutdatedSlots: // the owner serves the slots
		r = rankOutdatedSlots
	case wire.ProblemDiskFull:
		return fullDiskIssue(s, n, p)
	case wire.ProblemFailure:
		r = rankWritesRefused
	case wire.ProblemMemoryFull:
		r = rankWritesRefused
		if len(n.Leads) > 0 {
			say.Text = fmt.Sprintf("The memory of %s is full, so %s.", n.ID, refusalText(n.Leads))
			say.Detail = "Delete keys, or raise --max-memory."
			if p.Derived {
				say.Detail = "Delete keys, or give the container more memory. To evict keys instead, set --max-memory and a policy."
			}
		}
	case wire.ProblemCertificate:
		if p.DaysLeft != nil && *p.DaysLeft >= 0 {
			r = rankNodeWarning
		}
	case wire.ProblemPasswordFile:
		r = rankNodeWarning
	}
	return issue{rank: r, headline: say}
}

// degradedNodeIssues reports conditions that the cluster works around, such as a cut link.
func degradedNodeIssues(s *Scene) (out []issue) {
	for _, n := range s.Nodes {
		if n.Degraded != "" {
			say := Headline{Severity: Degraded, Text: fmt.Sprintf("%s is degraded: %s.", n.ID, n.Degraded)}
			out = append(out, issue{rank: rankDegradedNode, headline: say})
		}
	}
	return out
}

func refusalText(leads []uint32) string {
	if len(leads) == 0 {
		return "its groups take writes only while a majority of their copies has room"
	}
	return "it refuses writes for " + groupList(leads)
}
