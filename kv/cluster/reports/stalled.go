package reports

import (
	"slices"
	"time"

	"raftkv/shard"
)

// installReportLifetime is how long Report.Installing holds. The next report may have to share a slow link with the snapshot.
const installReportLifetime = 30 * time.Second

// Stalled returns the learners of each group that make no progress according to its leader, and install no snapshot.
func (b *Board) Stalled() map[uint32][]string {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := make(map[uint32][]string)
	for group, leader := range b.now.Leaders {
		for _, id := range b.last[leader.Node].stalled[group] {
			if !b.mayInstall(shard.NodeOf(id), group) {
				out[group] = append(out[group], id)
			}
		}
	}
	return out
}

func (b *Board) mayInstall(node string, group uint32) bool {
	last := b.last[node]
	if last.at.Before(b.since) { // it has not reported to this controller yet
		return time.Since(b.since) < installReportLifetime
	}
	return time.Since(last.at) < installReportLifetime && slices.Contains(last.installing, group)
}
