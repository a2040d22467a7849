package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/replication/transport"
)

// FaultFacts is an injected fault as data, so that the page need not parse its line.
type FaultFacts struct {
	Line  string           `json:"line"` // for `heal`
	Kind  faultinject.Kind `json:"kind"`
	Nodes []string         `json:"nodes,omitempty"`
	Group *uint32          `json:"group,omitempty"` // nil: all groups
	Rule  string           `json:"rule,omitempty"`  // that is broken meanwhile
	// DelayMS is the latency that a delay adds to all links.
	DelayMS int64 `json:"delay_ms,omitempty"`
	// Stops lists the directions in which messages do not arrive. If Selective is set, that concerns only some of Raft's requests.
	Stops      []Direction `json:"stops,omitempty"`
	Selective  bool        `json:"selective,omitempty"`
	PausesMove bool        `json:"pauses_move,omitempty"` // it is a breakpoint in a migration
	Text       string      `json:"text"`                  // its effect on messages in plain words, or else its line
}

// Direction is the links from some nodes to others. An empty list means all nodes.
type Direction struct {
	From []string `json:"from,omitempty"`
	To   []string `json:"to,omitempty"`
}

// FactsOf describes the fault of a line. For a line of a later release that it cannot parse, it has only Line and Text.
func FactsOf(line string) *FaultFacts {
	f, err := faultinject.Parse(line)
	if err != nil {
		return &FaultFacts{Line: line, Text: line}
	}
	facts := &FaultFacts{
		Line: line, Kind: f.Kind, Nodes: f.Nodes, Group: f.Group, Rule: f.Rule, Stops: stoppedBy(&f), Selective: f.OfMessages(), Text: line,
	}
	step, ofMigration := strings.CutPrefix(f.Step, faultinject.MigrationStep(""))
	plain := !f.OneWay && f.Rule == "" // otherwise the words would leave something out
	switch {
	case f.Kind == faultinject.Delay && len(f.Nodes) == 0:
		facts.DelayMS = f.Time.Milliseconds()
	case f.Kind == faultinject.StopAt && ofMigration:
		facts.PausesMove, facts.Text = true, "moves pause before the "+step+" step"
	case f.Kind == faultinject.Isolate && plain:
		facts.Text = f.Nodes[0] + " is cut off"
	case f.Kind == faultinject.Cut && len(f.Nodes) == 2 && plain:
		facts.Text = fmt.Sprintf("the link %s – %s is cut", f.Nodes[0], f.Nodes[1])
	case f.Kind == faultinject.Discard:
		facts.Text = cmp.Or(describeDiscard(&f), line)
	}
	return facts
}

func stoppedBy(f *faultinject.Fault) []Direction {
	there := Direction{f.Sides[0], f.Sides[1]}
	switch {
	case f.OfMessages():
		return []Direction{there}
	case f.Kind == faultinject.Cut || f.Kind == faultinject.Isolate:
		there = Direction{f.Nodes[:1], f.Nodes[1:]}
	case f.Kind != faultinject.Split:
		return nil
	}
	if f.OneWay {
		return []Direction{there}
	}
	return []Direction{there, {there.To, there.From}}
}

// describeDiscard has words for the discards of the tour, and returns "" for others.
func describeDiscard(f *faultinject.Fault) string {
	from, to := f.Sides[0], f.Sides[1]
	senders, receivers := strings.Join(from, ","), cmp.Or(strings.Join(to, ","), "anyone")
	drops := func(kinds ...transport.Message) bool { return len(from) > 0 && slices.Equal(f.Messages, kinds) }
	switch {
	case drops(faultinject.AllMessages) && len(from) == 2 && slices.Equal(from, to):
		return from[0] + " and " + from[1] + " cannot reach each other"
	case drops(transport.Entries, transport.PreVotes) && len(to) == 0:
		return "entries and pre-votes of " + senders + " are dropped"
	case drops(transport.Entries):
		return senders + "'s entries do not reach " + receivers
	case drops(transport.NewEntries):
		return senders + "'s entries of its own term do not reach " + receivers
	}
	return ""
}
