package summary

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// violationIssues reports the violations that the live check has found recently. A violation that a disabled rule
// explains says so, and is over once the rule is restored.
func violationIssues(s *Scene) []issue {
	w := s.Traffic.LastViolation
	if w == nil || s.AtMS-w.AtMS >= 3*resolvedIssueRetention {
		return nil
	}
	rule, over := ruleCausing(s, w)
	switch {
	case rule == "":
		return []issue{{rank: rankWrongAnswer, headline: Headline{Severity: Critical, Text: w.Text, Detail: w.Detail}}}
	case over:
		wrongs := "1 wrong answer"
		if n := s.Traffic.Violations; n > 1 {
			wrongs = humanize.Comma(int(n)) + " wrong answers"
		}
		return []issue{{rank: rankRuleRestored, headline: Headline{Severity: Healthy,
			Text: fmt.Sprintf("%s while the rule was off, %s right since.", wrongs, humanize.Comma(int(s.Traffic.CorrectSince)))}}}
	}
	say := Headline{Severity: Critical, Text: w.Text, Detail: switchedOff(rule) + " " + w.Detail}
	return []issue{{rank: rankWrongAnswer, headline: say}}
}

func switchedOff(rule string) string { return "You switched off the rule that " + rules[rule] + "." }

// explainedViolation returns the newest violation with its reason, if a disabled rule explains it.
func explainedViolation(s *Scene) *Violation {
	if s.Traffic.LastViolation == nil {
		return nil
	}
	w := *s.Traffic.LastViolation
	if rule, _ := ruleCausing(s, &w); rule != "" {
		w.Why = switchedOff(rule)
	}
	return &w
}

// maxCheckDelay is the longest delay between a wrong answer and its detection, in ms.
const maxCheckDelay = 3000

// disabledRuleIssues reports disabled safety rules, even when no answers are being checked.
func disabledRuleIssues(s *Scene) (out []issue) {
	for _, b := range s.Faults {
		f, err := faultinject.Parse(b.Spec)
		if err != nil || b.ToMS > 0 || f.Rule == "" {
			continue
		}
		rule := f.Rule
		if demand := rules[rule]; demand != "" {
			rule = "that " + demand
		}
		say := Headline{Severity: Degraded, Text: "The rule " + rule + " is off, so answers may be wrong."}
		out = append(out, issue{rank: rankRuleOff, headline: say})
	}
	return out
}

// ruleCausing returns the rule that was disabled at the time of a violation, and whether it has been restored.
func ruleCausing(s *Scene, w *Violation) (rule string, over bool) {
	for _, b := range s.Faults {
		f, err := faultinject.Parse(b.Spec)
		if err == nil && rules[f.Rule] != "" && b.FromMS <= w.AtMS && (b.ToMS == 0 || w.AtMS <= b.ToMS+maxCheckDelay) {
			rule, over = f.Rule, b.ToMS > 0
		}
	}
	return rule, over
}

// rules says what each rule demands that can be switched off.
var rules = map[string]string{
	"stale-reads":        "a leader asks a majority before it answers",
	"no-barrier":         "a new leader learns what was confirmed before it answers",
	"no-sessions":        "a write that is sent again is done once",
	"no-fsync":           "a write is on disk before it is confirmed",
	"double-owner":       "one group alone serves a slot",
	"local-clock-expiry": "keys expire by the time of the log, not of a node",
	"ack-before-commit":  "most copies have a write before it is confirmed",
	"any-version":        "a write that names a version needs that one",
	"blind-scripts":      "a script sees that a key has changed meanwhile",
	"forgetful-watch":    "a client that watches a key gets every change",
	"lossy-queue":        "a job that is confirmed is in its queue",
	"vote-twice":         "a node votes for one leader only",
}

// damageIssues reports groups that cannot elect a leader because most of their copies are damaged.
func damageIssues(s *Scene) (out []issue) {
	for _, g := range s.Groups {
		damaged, votes := s.DamagedOf(g.ID), countVoters(&g)
		if g.Leader != "" || len(damaged)*2 < votes || votes == 0 {
			continue
		}
		say := Headline{Severity: Critical, Advice: "raftkv recover"}
		say.Text = fmt.Sprintf("Group %d can be neither written nor read: its copies on %s are damaged.", g.ID, humanize.List(damaged))
		if len(damaged) == 1 {
			say.Text = fmt.Sprintf("Group %d can be neither written nor read: its copy on %s is damaged.", g.ID, damaged[0])
		}
		say.Detail = "Stop all nodes, and recover the intact data from their folders."
		out = append(out, issue{rank: rankDamagedMajority, headline: say})
	}
	return out
}

// countVoters counts the copies of a group that have votes.
func countVoters(g *Group) int { return len(g.voters()) }

// leaderlessIssues reports groups without a leader. That state lasts if most of their nodes are unavailable.
func leaderlessIssues(s *Scene) (out []issue) {
	stuck, slots, all := []uint32{}, 0, 0
	var away []string
	var copies, missing int // of the last stuck group
	staleReads := false
	// One group shows that the nodes are really gone. The leaders of the others need a moment to notice that.
	proven := slices.ContainsFunc(s.Groups, func(g Group) bool { return g.Leader == "" && len(missingVoters(s, &g))*2 >= countVoters(&g) })
	for _, g := range s.Groups {
		all += g.Slots
		gone, votes := missingVoters(s, &g), countVoters(&g)
		if g.Leader != "" && (len(gone)*2 < votes || !allowsStaleReads(s) && !proven) {
			continue
		}
		hasRole := slices.ContainsFunc(g.Replicas, func(r Replica) bool { return r.Role == wire.RoleLeader })
		staleReads = staleReads || hasRole && allowsStaleReads(s)
		if len(s.DamagedOf(g.ID))*2 >= votes && votes > 0 {
			continue // already reported
		}
		if len(gone)*2 >= votes && votes > 0 {
			stuck, slots, copies, missing = append(stuck, g.ID), slots+g.Slots, votes, len(gone)
			away = slices.Compact(slices.Sorted(slices.Values(append(away, gone...))))
			continue
		}
		out = append(out, electionIssue(s, g.ID, len(gone) > 0))
	}
	if len(stuck) == 0 {
		return out
	}
	what := outageText(slots, all, staleReads)
	var silent, cut, alone, why []string
	for _, id := range away {
		switch n := s.Node(id); {
		case n != nil && n.State == CutOff:
			cut = append(cut, id)
		case n != nil && n.Alone:
			alone = append(alone, id)
		default:
			silent = append(silent, id)
		}
	}
	if len(silent) > 0 {
		not := isOrAre(silent) + " not responding"
		if slices.ContainsFunc(stuck, func(id uint32) bool { return len(s.DamagedOf(id)) > 0 }) {
			not += " or have damaged files"
		}
		why = append(why, humanize.List(silent)+" "+not)
	}
	result := fmt.Sprintf("and %d of %d is not a majority", copies-missing, copies)
	if len(cut) > 0 {
		why, result = append(why, humanize.List(cut)+" "+isOrAre(cut)+" cut off"), "so no majority is connected"
	}
	if len(alone) > 0 {
		why, result = append(why, humanize.List(alone)+" "+hasOrHave(alone)+" no contact with another node"), "so no majority is connected"
	}
	say := Headline{Severity: Critical, Text: fmt.Sprintf("%s: %s, %s.", what, strings.Join(why, ", "), result)}
	back := "one of them is"
	if lacks := copies/2 + 1 - (copies - missing); lacks > 1 {
		back = fmt.Sprintf("%d of them are", lacks)
	}
	if len(away) > missing { // the groups lack different nodes
		away = neededNodes(s, stuck)
		back = humanize.List(away) + " " + isOrAre(away)
	}
	say.Detail = "Service resumes when " + back + " back."
	if len(alone) > 0 {
		say.Detail = "Service resumes when a majority reconnects."
	}
	if s.hasLinkFault() {
		say.Detail, say.Advice = "A network fault is active. Service resumes when a majority reconnects.", "raftkv fault heal"
		return append(out, issue{rank: rankNoMajority, headline: say})
	}
	for _, n := range s.Nodes {
		if n.State == Dead && slices.Contains(away, n.ID) {
			say.Advice = "raftkv node start " + n.ID
			break
		}
	}
	return append(out, issue{rank: rankNoMajority, headline: say})
}

// electionIssue reports a group that has a majority, but no leader.
func electionIssue(s *Scene, group uint32, lacksVoters bool) issue {
	say := Headline{Severity: Degraded, Text: fmt.Sprintf("Group %d has no leader: an election is in progress.", group),
		Detail: "Requests for its keys are waiting."}
	at := slices.IndexFunc(s.Gaps, func(g Gap) bool { return g.Group == group && g.ToMS == 0 })
	switch {
	case at < 0 && !lacksVoters:
		return issue{rank: rankNoLeader, headline: Headline{Severity: Degraded, Text: fmt.Sprintf("Group %d has no leader yet.", group)}}
	case at < 0:
		return issue{rank: rankNoLeader, headline: say}
	case s.AtMS-s.Gaps[at].FromMS >= longGap:
		length := s.Gaps[at].bound() + span(s.AtMS-s.Gaps[at].FromMS)
		say.Text = fmt.Sprintf("Group %d has had no leader for %s: an election is in progress.", group, length)
	}
	return issue{rank: rankElection, headline: say}
}

func (s *Scene) hasLinkFault() bool {
	return slices.ContainsFunc(s.Faults, func(b FaultRecord) bool {
		f, err := faultinject.Parse(b.Spec)
		return err == nil && b.ToMS == 0 && f.OfLinks()
	})
}

// allowsStaleReads reports whether the rule is off that makes a leader without a majority stop serving.
func allowsStaleReads(s *Scene) bool {
	return slices.ContainsFunc(s.Faults, func(b FaultRecord) bool {
		f, err := faultinject.Parse(b.Spec)
		return err == nil && b.ToMS == 0 && f.Rule == "stale-reads"
	})
}

// outageText describes the effect on clients when some of all slots have no majority.
func outageText(slots, all int, staleReads bool) string {
	percent := max(1, slots*100/max(all, 1))
	switch {
	case staleReads && slots < all:
		return fmt.Sprintf("%d%% of the keys cannot be written, and reads may be stale", percent)
	case staleReads:
		return "No key can be written, and reads may be stale"
	case slots < all:
		return fmt.Sprintf("%d%% of the keys can be neither written nor read", percent)
	}
	return "Nothing can be written or read"
}

// unavailableVoters lists a group's voters that are unavailable.
func unavailableVoters(s *Scene, g *Group) (away []string) {
	for _, r := range g.Replicas {
		if r.Role == wire.RoleLearner {
			continue
		}
		if n := s.Node(r.Node); n == nil || n.State.UnavailableReason() != "" || slices.Contains(n.Damaged, g.ID) {
			away = append(away, r.Node)
		}
	}
	return away
}

// missingVoters is unavailableVoters with those that reach no other node, unless the group lacks a majority even with them.
func missingVoters(s *Scene, g *Group) []string {
	away, voters := unavailableVoters(s, g), g.voters()
	if len(away)*2 >= len(voters) || len(voters) == 1 {
		return away
	}
	return slices.DeleteFunc(voters, func(id string) bool { return !slices.Contains(away, id) && !s.Node(id).Alone })
}

// lostNodeIssues reports unavailable nodes and the effect on clients.
func lostNodeIssues(s *Scene) (out []issue) {
	for _, n := range s.Nodes {
		ago := span(s.AtMS - n.SinceMS)
		say := Headline{Severity: Degraded}
		switch n.State {
		case Dead:
			say.Text, say.Advice = n.ExitReason.Describe(n.ID)+" "+ago+" ago", "raftkv node start "+n.ID
			if n.ExitReason == "" {
				say.Text = fmt.Sprintf("%s, last seen %s ago", n.ExitReason.Describe(n.ID), ago)
			}
		case Unresponsive:
			say.Text = fmt.Sprintf("%s has not responded for %s", n.ID, ago)
			if n.Unreachable != "" {
				say.Text = fmt.Sprintf("%s is not responding: %s", n.ID, n.Unreachable)
			}
		case CutOff:
			say.Text = fmt.Sprintf("%s has been cut off from the others for %s", n.ID, ago)
		default:
			continue
		}
		effect, successors, final := effectOf(s, &n)
		say.Text += "." + effect
		say.Detail = successors
		if n.State == CutOff {
			say.Detail = strings.TrimSpace(successors + " Requests to " + n.ID + " fail until it is back.")
			if s.hasLinkFault() {
				say.Advice = "raftkv fault heal"
			}
		}
		if n.State == Unresponsive && n.Unreachable == "" {
			say.Detail = strings.TrimSpace(successors + " Requests to " + n.ID + " hang until it is back.")
		}
		if s.FaultTolerance >= 0 && s.rulesHeldSince(s.AtMS) {
			say.Detail = strings.TrimSpace(say.Detail + " " + capitalize(FaultToleranceText(s.FaultTolerance)) + ".")
		}
		say.Detail = strings.TrimSpace(say.Detail + jobsOf(&s.Traffic))
		found := issue{rank: rankNodeLost, headline: say, verified: final && s.VerifiedSince(n.SinceMS)}
		if n.SinceMS > s.AtMS-resolvedIssueRetention {
			found.rank = rankNodeJustLost
		}
		out = append(out, found)
	}
	return out
}

// effectOf describes the newest outage since a node's loss, as a sentence that follows another one, and names the new leaders of its
// groups. final is false while that outage is being measured.
func effectOf(s *Scene, n *Node) (effect, successors string, final bool) {
	open, pending := false, false
	heirs := map[string][]uint32{}
	for _, g := range s.Gaps {
		if g.ToMS > 0 && g.ToMS <= n.SinceMS {
			continue
		}
		open, pending = open || g.ToMS == 0 && g.PreviousLeader == n.ID, pending || g.Outage == ""
		if heir := s.Leader(g.Group); heir != "" && g.PreviousLeader == n.ID && !slices.Contains(heirs[heir], g.Group) {
			heirs[heir] = append(heirs[heir], g.Group)
		}
	}
	for _, other := range s.Nodes {
		if led := heirs[other.ID]; len(led) > 0 {
			successors = strings.TrimSpace(fmt.Sprintf("%s %s now leads %s.", successors, other.ID, groupList(led)))
		}
	}
	switch newest := s.newestGap(func(g *Gap) bool { return g.ToMS > n.SinceMS }); {
	case open:
		return " Not all its groups have a new leader yet.", successors, false
	case pending:
		return "", successors, false
	case newest != nil && newest.PreviousLeader == n.ID:
		return newest.outageSentence(), successors, true
	case newest != nil:
		return fmt.Sprintf(" Since then, group %d had no leader for %s.", newest.Group, newest.Outage), successors, true
	case len(n.Leads) > 0:
		return " It still thinks that it leads.", successors, false
	case slices.ContainsFunc(s.Groups, func(g Group) bool { return g.Leader == "" }):
		return "", successors, false
	case n.SinceMS < s.AtMS-retention: // its gaps are forgotten
		return "", successors, true
	}
	return " No group lost its leader.", successors, true // its own clients do notice
}
