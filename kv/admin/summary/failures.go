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
		return []issue{{100, Headline{Severity: Critical, Text: w.Text, Detail: w.Detail}}}
	case over:
		wrongs := "1 wrong answer"
		if n := s.Traffic.Violations; n > 1 {
			wrongs = humanize.Comma(int(n)) + " wrong answers"
		}
		return []issue{{30, Headline{Severity: Healthy,
			Text: fmt.Sprintf("%s while the rule was off, %s right since.", wrongs, humanize.Comma(int(s.Traffic.CorrectSince)))}}}
	}
	return []issue{{100, Headline{Severity: Critical, Text: w.Text, Detail: switchedOff(rule) + " " + w.Detail}}}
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
		out = append(out, issue{65, Headline{Severity: Degraded, Text: "The rule " + rule + " is off, so answers may be wrong."}})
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
		out = append(out, issue{91, say})
	}
	return out
}

// NeedsRecovery reports whether the node's problem is an empty or an old data folder, or a lost group.
func (n *Node) NeedsRecovery() bool {
	return strings.HasPrefix(n.Problem, wire.EmptyFolderProblem) || strings.HasPrefix(n.Problem, wire.OldFolderProblem) ||
		strings.HasPrefix(n.Problem, wire.LostGroupProblem)
}

// recoveryNeededIssues reports such nodes. Their problem is the cause of others, and names the remedy.
func recoveryNeededIssues(s *Scene) (out []issue) {
	for _, n := range s.Nodes {
		if !n.NeedsRecovery() {
			continue
		}
		found := issue{92, Headline{Severity: Critical, Text: fmt.Sprintf("%s has a problem: %s.", n.ID, n.Problem)}}
		if strings.Contains(n.Problem, "has an outdated copy") { // the owner serves the slots
			found.weight, found.headline.Severity = 71, Degraded
		}
		out = append(out, found)
	}
	return out
}

// countVoters counts the copies of a group that have votes.
func countVoters(g *Group) (votes int) {
	for _, r := range g.Replicas {
		if r.Role != wire.RoleLearner {
			votes++
		}
	}
	return votes
}

// leaderlessIssues reports groups without a leader. That state lasts if most of their nodes are unavailable.
func leaderlessIssues(s *Scene) (out []issue) {
	stuck, slots, all := []uint32{}, 0, 0
	var away []string
	var copies, missing int // of the last stuck group
	staleReads := false
	for _, g := range s.Groups {
		all += g.Slots
		gone, votes := unavailableVoters(s, &g), countVoters(&g)
		if g.Leader != "" {
			if len(gone)*2 < votes || !allowsStaleReads(s) {
				continue
			}
			staleReads = true
		}
		if len(s.DamagedOf(g.ID))*2 >= votes && votes > 0 {
			continue // already reported
		}
		if len(gone)*2 >= votes && votes > 0 {
			stuck, slots, copies, missing = append(stuck, g.ID), slots+g.Slots, votes, len(gone)
			away = slices.Compact(slices.Sorted(slices.Values(append(away, gone...))))
			continue
		}
		if at := slices.IndexFunc(s.Gaps, func(x Gap) bool { return x.Group == g.ID && x.ToMS == 0 }); at >= 0 {
			text := fmt.Sprintf("Group %d has had no leader for %s: an election is in progress.", g.ID, span(s.AtMS-s.Gaps[at].FromMS))
			out = append(out, issue{80, Headline{Severity: Degraded, Text: text, Detail: "Requests for its keys are waiting."}})
		} else if len(gone) > 0 { // since when is not known: nobody looked
			text := fmt.Sprintf("Group %d has no leader: an election is in progress.", g.ID)
			out = append(out, issue{79, Headline{Severity: Degraded, Text: text, Detail: "Requests for its keys are waiting."}})
		} else {
			out = append(out, issue{79, Headline{Severity: Degraded, Text: fmt.Sprintf("Group %d has no leader yet.", g.ID)}})
		}
	}
	if len(stuck) == 0 {
		return out
	}
	what := outageText(slots, all, staleReads)
	var silent, cut, why []string
	for _, id := range away {
		if n := s.Node(id); n != nil && n.State == CutOff {
			cut = append(cut, id)
		} else {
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
	if s.hasLinkFault() {
		say.Detail, say.Advice = "A network fault is active. Service resumes when a majority reconnects.", "raftkv fault heal"
		return append(out, issue{90, say})
	}
	for _, n := range s.Nodes {
		if n.State == Dead && slices.Contains(away, n.ID) {
			say.Advice = "raftkv node start " + n.ID
			break
		}
	}
	return append(out, issue{90, say})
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

// nodeReportedIssues reports problems that nodes have found themselves, such as a full disk.
func nodeReportedIssues(s *Scene) (out []issue) {
	for _, n := range s.Nodes {
		if n.Problem == "" {
			continue
		}
		say := Headline{Severity: Degraded, Text: fmt.Sprintf("%s has a problem: %s.", n.ID, strings.TrimSuffix(n.Problem, "."))}
		if n.hasFullDisk() {
			out = append(out, fullDiskIssue(s, &n))
			continue
		}
		if strings.HasPrefix(n.Problem, "its memory is full") && len(n.Leads) > 0 {
			say.Text = fmt.Sprintf("The memory of %s is full, so %s.", n.ID, refusalText(n.Leads))
			say.Detail = "Delete keys, or raise --max-memory."
		}
		out = append(out, issue{70, say})
	}
	return out
}

// degradedNodeIssues reports conditions that the cluster works around, such as a cut link.
func degradedNodeIssues(s *Scene) (out []issue) {
	for _, n := range s.Nodes {
		if n.Degraded != "" {
			out = append(out, issue{34, Headline{Severity: Degraded, Text: fmt.Sprintf("%s is degraded: %s.", n.ID, n.Degraded)}})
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
		effect, successors := effectOf(s, &n)
		say.Text = strings.TrimSpace(say.Text+". "+effect) + nothingLost(s, n.SinceMS)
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
		weight := 60
		if n.SinceMS > s.AtMS-resolvedIssueRetention {
			weight++ // the newest is the news
		}
		out = append(out, issue{weight, say})
	}
	return out
}

// effectOf describes the effect of a node's loss on clients, and names the new leaders of its groups.
func effectOf(s *Scene, n *Node) (effect, successors string) {
	var longest int64
	felt, open := false, false
	heirs := map[string][]uint32{}
	for _, g := range s.Gaps {
		if g.PreviousLeader != n.ID || g.FromMS < n.SinceMS-3000 || g.FromMS > n.SinceMS+10_000 {
			continue
		}
		end := g.ToMS
		if end == 0 {
			end, open = s.AtMS, true
		}
		longest, felt = max(longest, end-g.FromMS), felt || g.ClientsAffected
		if heir := s.Leader(g.Group); heir != "" {
			heirs[heir] = append(heirs[heir], g.Group)
		}
	}
	for _, other := range s.Nodes {
		if led := heirs[other.ID]; len(led) > 0 {
			successors = strings.TrimSpace(fmt.Sprintf("%s %s now leads %s.", successors, other.ID, groupList(led)))
		}
	}
	switch {
	case longest == 0 && len(n.Leads) > 0:
		return "It still thinks that it leads.", successors
	case longest == 0 && slices.ContainsFunc(s.Groups, func(g Group) bool { return g.Leader == "" }):
		return "", successors
	case longest == 0: // its own clients do notice
		return "No group lost its leader.", successors
	case felt:
		return "Clients waited " + lasted(longest) + ".", successors
	case open:
		return "Not all its groups have a new leader yet.", successors
	}
	return "Failover took " + lasted(longest) + ".", successors
}
