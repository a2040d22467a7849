package why

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/kv/platform/logline"
)

// addResignations adds the leaders that gave up their role: to the incident of their disk, or as incidents of their own.
func (f *Finder) addResignations(all []*Incident) []*Incident {
	for _, p := range f.points {
		if p.what != logline.Resigns {
			continue
		}
		reason := p.attrs["reason"]
		// The reason names the cause. The time only selects the alert that reports the same condition.
		kind := SlowDisk
		if strings.HasSuffix(reason, " full") {
			kind = FullDisk
		}
		disk := slices.IndexFunc(all, func(t *Incident) bool {
			return t.Kind == kind && reason != logline.EntriesLost &&
				t.Nodes[0] == p.node && t.overlaps(p.from-alertDelay, p.to+alertDelay)
		})
		if disk >= 0 {
			all[disk].resignations = append(all[disk].resignations, p.from)
			all[disk].weight = max(all[disk].weight, certainWeight)
			continue
		}
		text := fmt.Sprintf("%s resigned as leader: %s", p.node, reason)
		all = join(all, &Incident{
			Kind: SickLeader, Nodes: []string{p.node}, From: p.from, To: p.to, Text: text, Proof: p.line, weight: certainWeight,
		})
	}
	return all
}
