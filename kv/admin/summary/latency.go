package summary

import (
	"fmt"
	"slices"
	"time"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// LatencyWindow is the time that the percentiles of a scene cover.
const LatencyWindow = 2 * time.Second

// LatencySample is one command of the test clients.
type LatencySample struct {
	Slot  uint16
	Write bool
	Ended time.Time
	Took  time.Duration
}

// Latency is the test clients' view of one group. Groups are kept apart because a follower of one usually leads another.
type Latency struct {
	Reads  Percentiles `json:"reads,omitzero"`
	Writes Percentiles `json:"writes,omitzero"`
}

// Percentiles are by nearest rank, so the p99 of fewer than 100 commands is the slowest one.
type Percentiles struct {
	Count    int   `json:"count"`
	MedianUS int64 `json:"median_us"`
	P99US    int64 `json:"p99_us"`
}

func percentilesOf(us []int64) Percentiles {
	if len(us) == 0 {
		return Percentiles{}
	}
	slices.Sort(us)
	rank := func(percent int) int64 { return us[(len(us)*percent+99)/100-1] }
	return Percentiles{Count: len(us), MedianUS: rank(50), P99US: rank(99)}
}

func (p Percentiles) median() string {
	return humanize.Duration(time.Duration(p.MedianUS) * time.Microsecond)
}

// measureLatency sets each group's Latency and Untested from the scene's traffic.
func measureLatency(s *Scene, owners []Owner) {
	reads, writes := make(map[uint32][]int64), make(map[uint32][]int64)
	for _, sample := range s.Traffic.Latencies {
		into := reads
		if sample.Write {
			into = writes
		}
		if at := slices.IndexFunc(owners, func(o Owner) bool { return o.From <= sample.Slot && sample.Slot <= o.To }); at >= 0 {
			into[owners[at].Group] = append(into[owners[at].Group], sample.Took.Microseconds())
		}
	}
	for i := range s.Groups {
		g := &s.Groups[i]
		g.Latency = Latency{Reads: percentilesOf(reads[g.ID]), Writes: percentilesOf(writes[g.ID])}
		g.Untested = len(s.Traffic.Slots) > 0 && !slices.ContainsFunc(owners, func(o Owner) bool {
			return o.Group == g.ID && slices.ContainsFunc(s.Traffic.Slots, func(slot uint16) bool { return o.From <= slot && slot <= o.To })
		})
	}
}

// GroupsTestedFirst orders the groups as the page prefers them: its chart shows the first one, and its buttons aim at it. A failure in
// a group without a key of the test clients has no measured effect.
func (s *Scene) GroupsTestedFirst() []Group {
	tested := slices.DeleteFunc(slices.Clone(s.Groups), func(g Group) bool { return g.Untested })
	return append(tested, slices.DeleteFunc(slices.Clone(s.Groups), func(g Group) bool { return !g.Untested })...)
}

// explainLatency relates the shown group's latency to the active faults, if these are only slow disks of its followers, or one
// delay of all links. It waits until all samples have ended under these faults.
func explainLatency(s *Scene) (say Headline, ok bool) {
	groups := s.GroupsTestedFirst()
	if len(groups) == 0 || groups[0].Leader == "" || groups[0].Latency.Writes.Count == 0 || !s.rulesHeldSince(s.AtMS) {
		return say, false
	}
	g := &groups[0]
	var slow []string
	var delays []time.Duration
	var changed int64
	for _, b := range s.Faults {
		changed = max(changed, b.FromMS, b.ToMS)
		switch f, err := faultinject.Parse(b.Spec); {
		case b.ToMS > 0:
		case err == nil && f.Kind == faultinject.SlowFsync && slices.Contains(g.Followers(), b.Node):
			slow = append(slow, b.Node)
		case err == nil && f.Kind == faultinject.Delay && len(f.Nodes) == 0:
			delays = append(delays, f.Time)
		default:
			return say, false
		}
	}
	effect := fmt.Sprintf("writes to group %d take %s.", g.ID, g.Latency.Writes.median())
	if s.AtMS-changed < LatencyWindow.Milliseconds() {
		effect = "measuring the writes …"
	}
	switch {
	case len(slow) > 0 && len(delays) == 0:
		slices.Sort(slow)
		slow = slices.Compact(slow)
		text := humanize.Count(len(slow), "slow follower") + ": " + effect
		return Headline{Severity: Degraded, Text: text, Detail: explainQuorum(s, g, slow)}, true
	case len(slow) == 0 && len(delays) == 1 && len(g.Followers()) > 0:
		text := fmt.Sprintf("The nodes are %s apart: %s", humanize.Duration(delays[0]), effect)
		detail := "Writes and reads need a round trip from the leader to a majority. A read may also wait for the next round to begin."
		return Headline{Severity: Degraded, Text: text, Detail: detail}, true
	}
	return say, false
}

// Followers lists the nodes that vote in the group and do not lead it.
func (g *Group) Followers() (nodes []string) {
	for _, r := range g.Replicas {
		if r.Node != g.Leader && r.Role != wire.RoleLearner {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// explainQuorum says whether a group has a majority without its slow followers.
func explainQuorum(s *Scene, g *Group, slow []string) string {
	voters := append([]string{g.Leader}, g.Followers()...)
	quorum := len(voters)/2 + 1
	text := fmt.Sprintf("A write needs %d of %d disks, including the leader's, so ", quorum, len(voters))
	fast := slices.DeleteFunc(voters, func(id string) bool { return slices.Contains(slow, id) })
	if len(fast) < quorum {
		return text + fmt.Sprintf("the leader %s must wait for a slow one.", g.Leader)
	}
	text += fmt.Sprintf("%s commit it without %s.", humanize.List(fast), humanize.List(slow))
	for i := range s.Groups {
		if other := &s.Groups[i]; slices.Contains(slow, other.Leader) && other.Latency.Writes.Count > 0 {
			return text + fmt.Sprintf(" In group %d, which %s leads: %s.", other.ID, other.Leader, other.Latency.Writes.median())
		}
	}
	return text
}
