package why

import (
	"cmp"
	"fmt"
	"slices"

	"raftkv/kv/logs/reign"
	"raftkv/kv/logs/source"
)

// exitMessages are what a node's processes wrote to its console as they ended.
type exitMessages struct {
	node, path string
	words      []source.ExitMessage
}

// consoles reads the last words beside the nodes' logs, where there are any.
func consoles(streams []source.Stream) (all []exitMessages) {
	for _, s := range streams {
		c, ok := source.ConsoleOf(s.Path)
		if !ok {
			continue
		}
		// Without them the logs tell.
		if words, err := c.Next(); err == nil && len(words) > 0 {
			all = append(all, exitMessages{s.Node, c.Path, words})
		}
	}
	return all
}

// applyExitMessages adds the nodes' exit messages to the incidents. If a node's last process has ended and no incident
// covers it, the message becomes an incident of its own: the node could not start.
func (f *Finder) applyExitMessages(troubles []*Incident, consoles []exitMessages) []*Incident {
	for _, c := range consoles {
		for _, w := range c.words {
			proof := Line{Evidence: reign.Evidence{Node: c.node, Text: w.Text}, file: fmt.Sprintf("%s:%d", c.path, w.Line)}
			if end := endOf(troubles, c.node, &w); end != nil {
				if end.Kind == Died || end.Kind == Gone {
					end.Kind, end.Text, end.Proof = Died, c.node+" crashed: "+w.Text, proof
				}
				continue
			}
			if !w.Last || slices.ContainsFunc(troubles, func(t *Incident) bool { return slices.Contains(t.Nodes, c.node) && t.weight >= certainWeight }) {
				continue // not its last message, or another incident already explains the exit
			}
			at := w.At.UnixNano()
			troubles = append([]*Incident{{
				Kind: Configuration, Nodes: []string{c.node}, From: at, To: max(at, f.last), Ongoing: true, Text: fmt.Sprintf("%s ended: %s", c.node, w.Text), Proof: proof, weight: certainWeight,
			}}, troubles...)
		}
	}
	slices.SortStableFunc(troubles, func(a, b *Incident) int { return cmp.Compare(b.weight, a.weight) })
	return troubles
}

// endOf returns the incident with which a process ended that wrote these words, or nil.
func endOf(troubles []*Incident, node string, w *source.ExitMessage) (end *Incident) {
	for _, t := range troubles {
		switch t.Kind {
		case Died, Configuration, FailedDisk, Gone:
		default:
			continue
		}
		at := w.At.UnixNano()
		then := t.Ongoing
		if !w.Last {
			then = !w.At.IsZero() && at >= min(t.From, t.Proof.Time) && at <= t.To
		}
		if then && slices.Contains(t.Nodes, node) && (end == nil || t.From > end.From) {
			end = t
		}
	}
	return end
}
