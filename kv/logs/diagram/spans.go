package diagram

import (
	"cmp"
	"slices"

	"raftkv/kv/logs/reign"
)

// span is a Span with the times of the logs.
type span struct {
	Kind     string // "down", "stall" or "fault"
	Node     string // "" for a fault: its text names its nodes
	From, To int64
	Text     string
}

// spansOf lists the absences of nodes and the injected faults, in the order in which they began.
func spansOf(r *reign.Reader) (all []span) {
	for _, a := range r.Absences() {
		kind := "down"
		if a.Kind == reign.Stalled {
			kind = "stall"
		}
		all = append(all, span{kind, a.Node, a.From(), a.To, a.Text})
	}
	for _, f := range r.Faults() {
		all = append(all, span{"fault", "", f.From, f.To, f.Text})
	}
	slices.SortFunc(all, func(a, b span) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To)) })
	return all
}
