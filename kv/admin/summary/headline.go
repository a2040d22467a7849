package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/wire"
)

const (
	// resolvedIssueRetention is how long a resolved issue stays in the headline.
	resolvedIssueRetention = 20_000 // ms
	// slowAnswer is the latency that a person notices.
	slowAnswer = 100 // ms
	// effectDelay is the time after which a fault's effect on clients is known.
	effectDelay = 2000 // ms
)

// issue is a candidate for the headline.
type issue struct {
	rank     rank
	headline Headline
	problem  wire.ProblemKind // if a node has reported it
	verified bool             // the test clients have confirmed that it lost nothing
}

// Summarize returns the headline: the issue with the largest effect on clients, followed by the next one. The page, the
// terminal and reports all use it.
func Summarize(s *Scene) Headline {
	var all []issue
	for _, find := range []func(*Scene) []issue{
		violationIssues, disabledRuleIssues, damageIssues, partialViewIssues, leaderlessIssues, nodeReportedIssues,
		lostNodeIssues, slowdownIssues, startingIssues, catchUpIssues, membershipIssues, recoveryIssues, electionIssues, migrationIssues,
	} {
		all = append(all, find(s)...)
	}
	// More urgent trouble, such as an injected fault, usually is the cause of a degraded node, and explains more.
	if !slices.ContainsFunc(all, func(x issue) bool { return x.rank < rankDegradedNode }) {
		all = append(all, degradedNodeIssues(s)...)
	}
	if len(all) == 0 {
		return healthyHeadline(s)
	}
	slices.SortStableFunc(all, func(a, b issue) int { return cmp.Compare(a.rank, b.rank) })
	const nothingLost = " Nothing was lost."
	say := all[0].headline
	if all[0].verified {
		say.Text += nothingLost
	}
	if len(all) > 1 && say.Severity != Critical {
		next := secondIssue(all)
		say.Detail = strings.TrimSpace(say.Detail + " " + next.headline.Text)
		if next.verified && !all[0].verified {
			say.Detail += nothingLost
		}
	}
	return say
}

// secondIssue returns the issue that follows the first one. A problem that several nodes have does not displace other trouble.
func secondIssue(ranked []issue) issue {
	for _, next := range ranked[1:] {
		if ranked[0].problem == "" || next.problem != ranked[0].problem && next.headline.Severity != Healthy {
			return next
		}
	}
	return ranked[1]
}

func healthyHeadline(s *Scene) Headline {
	if len(s.Nodes) == 0 {
		return Headline{Severity: Degraded, Text: "No node has responded yet."}
	}
	if len(s.Groups) == 0 {
		return Headline{Severity: Degraded, Text: "The cluster is starting: no keys are available yet."}
	}
	say := Headline{Severity: Healthy,
		Text: fmt.Sprintf("All is well: %d of %d nodes are up and all keys are available.", len(s.Nodes), len(s.Nodes))}
	if len(s.Nodes) == 1 {
		say.Text = "All is well: the node is up and all keys are available."
	}
	if slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Unsafe != "" }) {
		say.Text = "UNSAFE mode: all nodes are up, but replies may be wrong."
	}
	if s.FaultTolerance >= 0 && len(s.Nodes) > 1 && s.rulesHeldSince(s.AtMS) {
		say.Detail = capitalize(FaultToleranceText(s.FaultTolerance)) + ". "
	}
	switch {
	case slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Unreachable != "" }): // so the rates are incomplete
		say.Detail += "This is what the cluster reports; not every node can be asked from here."
	case s.Rates.Reads+s.Rates.Writes > 0:
		say.Detail += fmt.Sprintf("%s and %s per second.", requests(s.Rates.Writes, "write"), requests(s.Rates.Reads, "read"))
	default:
		say.Detail += "No requests right now."
	}
	say.Detail += jobsOf(&s.Traffic)
	if len(s.RecentMoves) > 0 {
		m := s.RecentMoves[len(s.RecentMoves)-1]
		say.Detail += fmt.Sprintf(" %s (%s ago).", capitalize(m.Text), span(s.AtMS-m.AtMS))
	}
	return say
}

// requests is humanize.Count with thousands separators.
func requests(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return humanize.Comma(n) + " " + noun + "s"
}

// jobsOf counts the lost jobs of the test clients' queue, as a sentence that follows another one.
func jobsOf(t *Traffic) string {
	if !t.On || t.LostJobs == 0 {
		return ""
	}
	return fmt.Sprintf(" The test clients' queue lost %s of %s jobs.", humanize.Comma(int(t.LostJobs)), humanize.Comma(int(t.Jobs+t.LostJobs)))
}
