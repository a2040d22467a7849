package controller

import (
	"encoding/json"
	"slices"

	"raftkv/shard"
)

// Subject has the facts about a change of the map that its Note has only as words. It is derived from the history, and never stored.
type Subject struct {
	Migration *shard.Migration // that begins, is canceled or ends; nil: none
	NewNode   bool             // a node joins that the map did not have
}

// Subjects returns the subjects of the changes after an epoch, by the epoch that each has made. It omits damaged parts of the history,
// which MapAt reports.
func (s *State) Subjects(after uint64) map[uint64]Subject {
	out := make(map[uint64]Subject)
	for _, seg := range s.history.segments {
		from := max(after, seg.epoch)
		if from >= seg.epoch+uint64(len(seg.deltas)) {
			continue
		}
		m, err := seg.replay(from)
		if err != nil {
			continue
		}
		for _, b := range seg.deltas[from-seg.epoch:] {
			var d delta
			if json.Unmarshal(b, &d) != nil {
				break
			}
			out[m.Epoch+1] = d.subject(m)
			if d.patch(m) != nil {
				break
			}
		}
	}
	return out
}

// subject describes the change that d makes to prev.
func (d *delta) subject(prev *shard.Map) Subject {
	s := Subject{NewNode: slices.ContainsFunc(d.Nodes, func(n shard.Node) bool { return prev.Node(n.ID) == nil })}
	switch {
	case len(d.Migrations) == 1:
		s.Migration = &d.Migrations[0]
	case len(d.MigrationsGone) == 1:
		s.Migration = new(migrationOf(d.MigrationsGone[0], prev))
	}
	return s
}
