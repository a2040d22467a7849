package summary

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// knownFaults returns the active faults and the time of the request that reported them. Each node reports its own
// faults at once, while the cluster status waits for paused or partitioned nodes.
func (c *Observer) knownFaults(now int64) (faults []wire.FaultStatus, asked int64) {
	var lists [][]wire.FaultStatus
	asked = now
	for _, n := range c.nodes {
		if !n.indirect && (n.answeredAt == 0 || n.gone || n.loading || n.pendingSince > 0 && now-n.pendingSince > answerTimeout) {
			continue
		}
		if n.past.Faults == nil {
			return c.status.Faults, c.statusRequestedAt
		}
		lists, asked = append(lists, n.past.Faults), min(asked, n.answerRequestedAt)
	}
	if len(lists) == 0 {
		return c.faults, c.faultsRequestedAt // no node can report that a fault has ended
	}
	return faultinject.Merge(lists...), asked
}

// updateFaults records which faults have begun and ended.
func (c *Observer) updateFaults(now int64) {
	c.faults, c.faultsRequestedAt = c.knownFaults(now)
	active := make(map[string]bool)
	for _, f := range c.faults {
		active[f.ID] = true
		if !slices.ContainsFunc(c.faultHistory, func(b FaultRecord) bool { return b.ID == f.ID }) {
			text, node := describeFault(f)
			c.dropExplainedFailures(f)
			c.faultHistory = append(c.faultHistory, FaultRecord{
				ID: f.ID, Text: text, Node: node, Spec: f.Fault, Facts: FactsOf(f.Fault), FromMS: f.StartedMS, UntilMS: f.UntilMS,
			})
		}
	}
	for i := range c.faultHistory {
		b := &c.faultHistory[i]
		if b.ToMS == 0 && !active[b.ID] && !strings.HasPrefix(b.ID, "node ") {
			b.ToMS = now
		}
	}
}

// dropExplainedFailures drops node failures that were recorded before the fault that caused them was known.
func (c *Observer) dropExplainedFailures(f wire.FaultStatus) {
	const late = 3000 // ms
	c.faultHistory = slices.DeleteFunc(c.faultHistory, func(b FaultRecord) bool {
		return strings.HasPrefix(b.ID, "node ") && breaksNode(f, b.Node) && b.FromMS > f.StartedMS-late && b.FromMS < f.StartedMS+late
	})
}

// breaksNode reports whether a fault breaks a node's process.
func breaksNode(f wire.FaultStatus, id string) bool {
	what, err := faultinject.Parse(f.Fault)
	return err == nil && what.OfProcess() && (len(what.Nodes) == 0 || slices.Contains(what.Nodes, id))
}

// recordNodeFailure records that a node has failed without an injected fault, or has recovered.
func (c *Observer) recordNodeFailure(n *node, now int64) {
	id := "node " + n.id
	at := slices.IndexFunc(c.faultHistory, func(b FaultRecord) bool { return b.ID == id && b.ToMS == 0 })
	if at >= 0 {
		c.faultHistory[at].ToMS = now
	}
	if n.is(Up, Starting, CutOff) || c.hasProcessFault(n) {
		return
	}
	text := n.id + " down"
	if n.state == Unresponsive {
		text = n.id + " silent"
	}
	c.faultHistory = append(c.faultHistory, FaultRecord{ID: id, Text: text, Node: n.id, FromMS: n.since})
}

// hasProcessFault reports whether an injected fault has broken the node's process.
func (c *Observer) hasProcessFault(n *node) bool {
	return slices.ContainsFunc(c.faults, func(f wire.FaultStatus) bool { return breaksNode(f, n.id) })
}

// hasFault reports whether a fault of this kind targets this node alone. Its effect can then be shown without waiting
// for it.
func (c *Observer) hasFault(n *node, kind faultinject.Kind) bool {
	return slices.ContainsFunc(c.faults, func(f wire.FaultStatus) bool {
		what, err := faultinject.Parse(f.Fault)
		return err == nil && what.Kind == kind && slices.Equal(what.Nodes, []string{n.id})
	})
}

// isCut reports whether a fault lets nothing pass from one node to another.
func (c *Observer) isCut(from, to string) bool {
	return slices.ContainsFunc(c.faults, func(f wire.FaultStatus) bool {
		what, err := faultinject.Parse(f.Fault)
		return err == nil && what.Cuts(from, to)
	})
}

// FaultText describes a fault in plain words, such as "n1 killed".
func FaultText(f wire.FaultStatus) string {
	text, _ := describeFault(f)
	return text
}

// describeFault describes a fault in plain words, and names its node if it has exactly one.
func describeFault(f wire.FaultStatus) (text, node string) {
	what, err := faultinject.Parse(f.Fault)
	if err != nil {
		return f.Fault, ""
	}
	if what.Rule != "" && what.Kind != faultinject.BreakRule {
		rule := what.Rule
		what.Rule = ""
		text, node = describeFault(wire.FaultStatus{Fault: what.String()})
		return text + ", " + describeRule(rule), node
	}
	if len(what.Nodes) == 1 {
		node = what.Nodes[0]
	}
	who := humanize.List(what.Nodes)
	switch what.Kind {
	case faultinject.Kill:
		return who + " killed", node
	case faultinject.KillAll:
		return "all nodes killed", ""
	case faultinject.Pause:
		return who + " frozen", node
	case faultinject.Wipe:
		return who + " killed, its disk lost", node
	case faultinject.Cut:
		if len(what.Nodes) == 2 {
			return what.Nodes[0] + " cut off from " + what.Nodes[1], ""
		}
	case faultinject.Isolate:
		return who + " cut off", node
	case faultinject.Split:
		return humanize.List(what.Sides[0]) + " cut off from " + humanize.List(what.Sides[1]), ""
	case faultinject.SlowFsync:
		return fmt.Sprintf("disk of %s slow (%v per fsync)", who, what.Time), node
	case faultinject.HangFsync:
		return "disk of " + who + " hangs", node
	case faultinject.FailFsync:
		return "disk of " + who + " fails", node
	case faultinject.Full:
		return "disk of " + who + " full", node
	case faultinject.BreakRule:
		return describeRule(what.Rule), node
	case faultinject.Clock:
		return "clock of " + who + " " + describeClockOffset(what.Time), node
	case faultinject.Delay:
		return fmt.Sprintf("messages delayed by %v", what.Time), ""
	}
	what.For, what.Seed = 0, 0
	return what.String(), node
}

func describeRule(rule string) string { return "rule " + rule + " broken" }

func describeClockOffset(d time.Duration) string {
	if d < 0 {
		return span((-d).Milliseconds()) + " slow"
	}
	return span(d.Milliseconds()) + " fast"
}
