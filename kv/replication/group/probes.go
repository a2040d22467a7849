package group

import (
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
)

// apply applies an entry. In the simulator all replicas must agree on the entry, on the one before it, and on the result.
func (d *durableFSM) apply(log *raft.Log) any {
	if !probe.Enabled {
		return d.FSM.Apply(log)
	}
	previous := d.Applied()
	result := d.FSM.Apply(log)
	probe.Claim(probe.AppliedEntry, d.group, log.Index,
		fmt.Sprintf("%d keys (term %d, checksum %08x, after entry %d)", d.Keys(), log.Term, crc32.ChecksumIEEE(log.Data), previous))
	return result
}

// probeRestored counts a snapshot that has replaced a state, as opposed to one that was read at a start.
func (d *durableFSM) probeRestored(previous uint64) {
	if probe.Enabled && previous > 0 {
		if probe.Reached(probe.SnapshotInstalled); len(d.Migrations()) > 0 {
			probe.Reached(probe.InstalledInMigration)
		}
	}
}
