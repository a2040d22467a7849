package summary

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/replication/faultinject"
)

// slowdownIssues reports faults that delay answers, and faults that clients do not notice.
func slowdownIssues(s *Scene) (out []issue) {
	if say, ok := explainLatency(s); ok {
		return []issue{{rank: rankSlowAnswers, headline: say}}
	}
	for _, b := range s.Faults {
		if b.ToMS > 0 {
			continue
		}
		f, err := faultinject.Parse(b.Spec)
		if err != nil || f.OfProcess() || f.Rule != "" {
			continue // unavailable nodes and disabled rules have their own issues
		}
		if n := s.Node(b.Node); n != nil && n.State != Up {
			continue
		}
		effect, r := "", rankHarmlessFault
		switch {
		case f.OfClock() && s.VerifiedSince(b.FromMS):
			effect = " All checked answers are still right."
		case f.OfClock(), f.OfClients(): // the rates do not show their effect
		case s.Rates.Slowest > slowAnswer:
			effect, r = fmt.Sprintf(" The slowest answer takes %s.", lasted(int64(s.Rates.Slowest))), rankSlowAnswers
		case s.AtMS-b.FromMS > effectDelay:
			effect = effectSince(s, &b)
		}
		out = append(out, issue{rank: r, headline: Headline{Severity: Degraded, Text: describeSlowdown(f, b.Text) + effect}})
	}
	return out
}

// effectSince describes what clients have noticed lately of an active fault, as a sentence that follows another one.
func effectSince(s *Scene, b *FaultRecord) string {
	if slices.ContainsFunc(s.Gaps, func(g Gap) bool { return g.ToMS == 0 }) {
		return "" // the missing leader has its own issue
	}
	newest := s.newestGap(func(g *Gap) bool { return g.ToMS > max(b.FromMS, s.AtMS-resolvedIssueRetention-1) })
	switch {
	case b.Errors > 0:
		return fmt.Sprintf(" Clients got %s lately.", humanize.Count(b.Errors, "error"))
	case newest != nil:
		return newest.outageSentence()
	case slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.State == CutOff || n.State == Unresponsive }):
		return "" // requests to that node fail or hang
	case s.Rates.Reads+s.Rates.Writes == 0:
		return "" // there is no measurement
	}
	return " Clients do not notice it."
}

// describeSlowdown describes in a sentence a fault that stops no node.
func describeSlowdown(f faultinject.Fault, text string) string {
	who := humanize.List(f.Nodes)
	switch {
	case f.OfClients():
		return "Redis clients have a fault: " + text + "."
	case len(f.Nodes) != 1:
	case f.Kind == faultinject.SlowFsync:
		return fmt.Sprintf("%s's disk is slow: each fsync takes %s longer.", who, humanize.Duration(f.Time))
	case f.Kind == faultinject.Clock && f.Time < 0:
		return fmt.Sprintf("%s's clock is %s behind.", who, clockSpan(-f.Time))
	case f.Kind == faultinject.Clock:
		return fmt.Sprintf("%s's clock is %s ahead.", who, clockSpan(f.Time))
	}
	return capitalize(text) + "."
}

func startingIssues(s *Scene) (out []issue) {
	for _, n := range s.Nodes {
		if n.State == Starting && n.Lacks == 0 {
			out = append(out, issue{rank: rankStarting, headline: Headline{Severity: Degraded, Text: n.ID + " is starting."}})
		}
	}
	return out
}

// catchUpIssues reports replicas that lag.
func catchUpIssues(s *Scene) (out []issue) {
	for _, n := range s.Nodes {
		if n.Lacks > 0 && !s.isCutFromLeader(n.ID) {
			text := fmt.Sprintf("%s is catching up: %s entries to go.", n.ID, humanize.Comma(int(n.Lacks)))
			if n.Lacks == 1 {
				text = n.ID + " is catching up: 1 entry to go."
			}
			out = append(out, issue{rank: rankCatchingUp, headline: Headline{Severity: Degraded, Text: text}})
		}
	}
	return out
}

// isCutFromLeader reports whether a fault keeps the leader of one of a node's groups from reaching it.
func (s *Scene) isCutFromLeader(id string) bool {
	return slices.ContainsFunc(s.Groups, func(g Group) bool {
		cut := slices.ContainsFunc(s.Links, func(l Link) bool { return l.Cut && l.From == g.Leader && l.To == id })
		return cut && slices.ContainsFunc(g.Replicas, func(r Replica) bool { return r.Node == id })
	})
}

// recoveredNodes lists the nodes that were unavailable and have caught up.
func recoveredNodes(s *Scene) (back []string) {
	for _, n := range s.Nodes {
		if n.State != Up || n.CatchingUp || s.AtMS-n.SinceMS > resolvedIssueRetention || s.isCutFromLeader(n.ID) {
			continue
		}
		if n.PreviousState == Dead || n.PreviousState == Unresponsive || n.PreviousState == CutOff {
			back = append(back, n.ID)
		}
	}
	return back
}

// recoveryIssues reports nodes that have recovered, and the outage during their absence.
func recoveryIssues(s *Scene) []issue {
	back := recoveredNodes(s)
	if len(back) == 0 {
		return nil
	}
	found := issue{rank: rankRecovered, headline: Headline{Severity: Healthy, Detail: handoversTo(s, back)}}
	say, first := &found.headline, s.Node(back[0])
	const purpose = "The balancer spreads the leaders over the nodes."
	switch stop, ended := totalOutage(s, back); {
	case len(ended) > 0:
		say.Text = fmt.Sprintf("%s %s back.", humanize.List(ended), isOrAre(ended))
		if stop.Outage != "" {
			say.Text += fmt.Sprintf(" For %s nothing could be read or written.", stop.Outage)
			found.verified = s.VerifiedSince(stop.FromMS)
		}
	case len(back) > 1:
		say.Text = humanize.List(back) + " are back and have caught up."
	case lostLeadershipWhilePaused(s, first.ID):
		say.Text = first.ID + " woke up and thought that it still led. The others had moved on, so it stepped down."
		if len(first.Leads) > 0 {
			say.Text = fmt.Sprintf("%s woke up, saw that the others had moved on, stepped down, and has since been given %s to lead.",
				first.ID, groupList(first.Leads))
		}
		if len(first.Assigned) > 0 {
			say.Detail = purpose
		}
	case receivedSnapshot(s, first.ID):
		say.Text = first.ID + " is back. The entries that it missed had been compacted, so it received a snapshot."
	case len(first.Assigned) > 0:
		say.Text = fmt.Sprintf("%s is back and has caught up as a follower, and has since been given %s to lead.",
			first.ID, groupList(first.Assigned))
		say.Detail = purpose
	default:
		say.Text = first.ID + " is back and has caught up."
	}
	return []issue{found}
}

// handoversTo says which groups the balancer has given to some nodes, or returns "".
func handoversTo(s *Scene, nodes []string) string {
	var given []string
	for _, id := range nodes {
		if groups := s.Node(id).Assigned; len(groups) > 0 {
			given = append(given, groupList(groups)+" to "+id)
		}
	}
	if len(given) == 0 {
		return ""
	}
	return "To spread the leaders, the balancer has since given " + humanize.List(given) + "."
}

// receivedSnapshot reports whether a node has received a leader's snapshot since it came back.
func receivedSnapshot(s *Scene, id string) bool {
	since := s.Node(id).SinceMS - answerTimeout
	return slices.ContainsFunc(s.Groups, func(g Group) bool {
		return slices.ContainsFunc(g.Replicas, func(r Replica) bool { return r.Node == id && r.ReceivedMS > max(since, 0) })
	})
}

// membershipIssues reports nodes that have just joined, or whose drain has just begun.
func membershipIssues(s *Scene) (out []issue) {
	for _, n := range s.Nodes {
		var text string
		switch {
		case n.State != Up || s.AtMS-max(n.JoinedMS, n.DrainedMS) > resolvedIssueRetention:
			continue
		case n.DrainedMS > 0 && s.HasData(n.ID):
			text = n.ID + " is being drained: its replicas move to other nodes."
		case n.DrainedMS > 0:
			text = n.ID + " is drained: it no longer holds any keys."
		case len(n.Leads) > 0:
			text = fmt.Sprintf("%s has joined the cluster, and leads %s.", n.ID, groupList(n.Leads))
		default:
			text = n.ID + " has joined the cluster."
		}
		out = append(out, issue{rank: rankMembership, headline: Headline{Severity: Healthy, Text: text}})
	}
	return out
}

// totalOutage returns the newest recent period in which no group had a leader, and the recovered nodes that were
// unavailable then. It returns no nodes if there was no such period.
func totalOutage(s *Scene, back []string) (stop Gap, ended []string) {
	first := s.newestGap(func(g *Gap) bool {
		if s.AtMS-g.ToMS > resolvedIssueRetention {
			return false
		}
		common, found := s.commonGap(g)
		return found && common.ClientsAffected
	})
	if first == nil {
		return Gap{}, nil
	}
	stop, _ = s.commonGap(first)
	ended = slices.DeleteFunc(slices.Clone(back), func(id string) bool { return s.Node(id).SinceMS < stop.FromMS })
	// An election stops an only group, too: that was not for want of nodes.
	if !slices.ContainsFunc(ended, func(id string) bool { return s.Node(id).SinceMS <= stop.ToMS+maxReportDelay }) {
		return Gap{}, nil
	}
	return stop, ended
}

// lostLeadershipWhilePaused reports whether a recovered node was paused when another node took over one of its groups.
func lostLeadershipWhilePaused(s *Scene, id string) bool {
	n := s.Node(id)
	return n.PreviousState == Unresponsive && slices.ContainsFunc(s.Faults, func(b FaultRecord) bool {
		f, err := faultinject.Parse(b.Spec)
		if err != nil || f.Kind != faultinject.Pause || b.Node != id || b.ToMS > 0 && b.ToMS < n.SinceMS-answerTimeout {
			return false
		}
		return slices.ContainsFunc(s.Gaps, func(g Gap) bool {
			return g.PreviousLeader == id && g.NextLeader != id && g.ToMS > b.FromMS && g.ToMS < n.SinceMS
		})
	})
}

// electionIssues reports the newest gap, if it delayed clients.
func electionIssues(s *Scene) []issue {
	if _, ended := totalOutage(s, recoveredNodes(s)); len(ended) > 0 {
		return nil // already reported
	}
	g := s.newestGap(func(g *Gap) bool { return s.AtMS-g.ToMS <= resolvedIssueRetention && g.ClientsAffected })
	// A lost node's issue has the newest outage already.
	if g == nil || slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.State.UnavailableReason() != "" && n.SinceMS < g.ToMS }) {
		return nil
	}
	leader := "a new leader"
	if g.NextLeader == g.PreviousLeader {
		leader = "its leader back"
	}
	text := fmt.Sprintf("Group %d got %s %s ago.", g.Group, leader, span(s.AtMS-g.ToMS)) + g.outageSentence()
	verified := g.Outage != "" && s.VerifiedSince(g.FromMS)
	return []issue{{rank: rankPastElection, headline: Headline{Severity: Healthy, Text: text}, verified: verified}}
}

func migrationIssues(s *Scene) (out []issue) {
	for _, m := range s.Moves {
		say := Headline{Severity: Healthy, Text: fmt.Sprintf("%s slots move from group %d to group %d (%d%%).",
			humanize.Comma(m.Slots), m.From, m.To, m.Percent)}
		if m.Slots == 1 {
			say.Text = strings.Replace(say.Text, "slots move", "slot moves", 1)
		}
		if m.Reason != "" {
			say.Detail = capitalize(strings.TrimSuffix(m.Reason, ".")) + "."
		}
		out = append(out, issue{rank: rankMigration, headline: say})
	}
	return out
}
