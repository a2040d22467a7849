package summary

import (
	"slices"

	"raftkv/kv/replication/faultinject"
)

// Invariant: a sentence that claims safety needs VerifiedSince, and one that states a rule of Raft needs rulesHeldSince.

// rulesHeldSince reports whether no safety rule has been off at any time from fromMS on.
func (s *Scene) rulesHeldSince(fromMS int64) bool {
	disablesRule := func(b FaultRecord) bool {
		f, err := faultinject.Parse(b.Spec)
		return err == nil && f.Rule != "" && (b.ToMS == 0 || b.ToMS >= fromMS)
	}
	return !slices.ContainsFunc(s.Faults, disablesRule) && !slices.ContainsFunc(s.Nodes, func(n Node) bool { return n.Unsafe != "" })
}

// VerifiedSince reports whether the test clients ran before fromMS, have read all their keys after that time and after every later
// election, and got only correct answers. Their keys are a sample, which proves too little if a rule was off.
func (s *Scene) VerifiedSince(fromMS int64) bool {
	settled := fromMS
	for _, g := range s.Groups {
		if leader := s.Node(g.Leader); leader == nil || leader.State.UnavailableReason() != "" {
			return false
		}
		for _, gap := range s.Gaps {
			if gap.Group != g.ID || gap.ToMS < fromMS {
				continue
			}
			if g.Untested {
				return false
			}
			settled = max(settled, gap.ToMS)
		}
	}
	t := &s.Traffic
	return t.CorrectFromMS <= fromMS && t.ReadBackMS > settled && t.LostJobs == 0 && s.rulesHeldSince(fromMS)
}

// listPlantedBugs sets PlantedBugs. A node that does not answer keeps the rule of its last report.
func (c *Observer) listPlantedBugs(s *Scene) {
	for _, n := range c.nodes {
		s.AddPlantedBug(n.past.Unsafe)
	}
	for _, b := range s.Faults {
		if f, err := faultinject.Parse(b.Spec); err == nil && b.ToMS == 0 {
			s.AddPlantedBug(f.Rule)
		}
	}
}

// AddPlantedBug adds a rule to PlantedBugs, unless it is empty or listed.
func (s *Scene) AddPlantedBug(rule string) {
	if at, listed := slices.BinarySearch(s.PlantedBugs, rule); rule != "" && !listed {
		s.PlantedBugs = slices.Insert(s.PlantedBugs, at, rule)
	}
}
