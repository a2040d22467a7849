package group

import (
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
)

// probeApplied lets the simulator check that all replicas agree on an entry, on the one before it, and on the result.
func (d *durableFSM) probeApplied(log *raft.Log, previous uint64) {
	if probe.Enabled {
		probe.Claim(probe.AppliedEntry, d.group, log.Index,
			fmt.Sprintf("%d keys (term %d, checksum %08x, after entry %d)", d.Keys(), log.Term, crc32.ChecksumIEEE(log.Data), previous))
	}
}

// probeRestored counts a snapshot that has replaced a state, as opposed to one that was read at a start.
func (d *durableFSM) probeRestored(previous uint64) {
	if probe.Enabled && previous > 0 {
		if probe.Reached(probe.SnapshotInstalled); len(d.Migrations()) > 0 {
			probe.Reached(probe.InstalledInMigration)
		}
	}
}
