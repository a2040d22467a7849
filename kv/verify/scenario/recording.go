package scenario

import (
	"fmt"

	"raftkv/kv/verify/sim/recording"
)

// parseRecording reads a run of the playground. It has no statements, and only the simulator can execute it.
func (s *Scenario) parseRecording() (_ *Scenario, err error) {
	if s.Recording, err = recording.Parse(s.Text); err != nil {
		return nil, fmt.Errorf("%s: %w", s.Name, err)
	}
	s.Nodes, s.Groups, s.Seed = s.Recording.Nodes, s.Recording.Nodes, s.Recording.Seed
	return s, nil
}
