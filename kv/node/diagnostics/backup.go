package diagnostics

import (
	"context"
	"fmt"
	"io"

	"raftkv/kv"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// Backup returns a function that writes a backup of some slots of a group, or of their keys that match pattern. The
// backup contains every write that was acknowledged before the call.
func (sr *StatusReporter) Backup(ctx context.Context, id uint32, slots []shard.Range, pattern []byte) (func(io.Writer) error, error) {
	g := sr.cluster.Group(id)
	if g == nil {
		return nil, kv.ReplyError("CLUSTERDOWN this node has no copy of the group now; ask another one")
	}
	if err := g.ReadIndex(ctx, group.Resolved); err != nil {
		return nil, err
	}
	for slot := range shard.Each(slots) {
		if slot < shard.Slots && g.State().Serves(slot) && !g.Serves(slot) {
			return nil, kv.Down(fmt.Errorf("cannot back up slot %d: this node's copy may be outdated; see `raftkv status`", slot))
		}
	}
	b, err := g.State().Backup(slots, pattern)
	if err != nil {
		return nil, err
	}
	return b.Write, nil
}
