package summary

import (
	"slices"
)

// neededNodes returns unavailable nodes whose return gives each of some groups a majority. It chooses greedily.
func neededNodes(s *Scene, groups []uint32) (needed []string) {
	for {
		helps := make(map[string]int)
		best := ""
		for _, g := range s.Groups {
			gone := slices.DeleteFunc(unavailableVoters(s, &g), func(id string) bool { return slices.Contains(needed, id) })
			if !slices.Contains(groups, g.ID) || len(gone)*2 < countVoters(&g) {
				continue
			}
			for _, id := range gone {
				if helps[id]++; helps[id] > helps[best] {
					best = id
				}
			}
		}
		if best == "" {
			return slices.Sorted(slices.Values(needed))
		}
		needed = append(needed, best)
	}
}
