package group

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
)

// This file reports to the simulator. In other builds it compiles to nothing.

// The whole state is hashed at each snapshot, and after every hashInterval entries unless it is large.
const (
	hashInterval  = 32
	largestHashed = 1 << 20
)

// probeApplied lets the simulator check that an entry is committed, and that all replicas agree on it, on the one before it,
// and on the result.
func (d *durableFSM) probeApplied(log *raft.Log, previous uint64) {
	if !probe.Enabled {
		return
	}
	probe.Observe(probe.Event{Kind: probe.Applied, Group: d.group, Index: log.Index, Term: log.Term})
	probe.Claim(probe.AppliedEntry, d.group, log.Index,
		fmt.Sprintf("%s (term %d, checksum %08x, after entry %d)", d.LiveCounts(), log.Term, crc32.ChecksumIEEE(log.Data), previous))
	if log.Index%hashInterval == 0 && d.Memory() < largestHashed {
		d.probeState()
	}
	if entry, err := fsm.DecodeEntry(log.Data); err == nil && entry.Kind == fsm.Admin && probe.Audited() {
		slots, _ := d.Ownership()
		text, _ := json.Marshal(slots) // numbers always encode
		probe.Observe(probe.Event{Kind: probe.ServesSlots, Group: d.group, Index: log.Index, Text: string(text)})
	}
}

func (d *durableFSM) probeState() {
	if probe.Audited() && d.Err() == nil {
		probe.Observe(probe.Event{Kind: probe.HasState, Group: d.group, Index: d.Applied(), Text: d.LiveCounts() + ", " + d.LiveHashes()})
	}
}

// probeRestored counts a snapshot that has replaced a state, as opposed to one that was read at a start.
func (d *durableFSM) probeRestored(previous uint64) {
	d.probeState()
	if probe.Enabled && previous > 0 {
		if probe.Reached(probe.SnapshotInstalled); len(d.Migrations()) > 0 {
			probe.Reached(probe.InstalledInMigration)
		}
	}
}

// probeServers reports the configuration in use. After a failed write raft's memory may differ from the log, but the
// replica is stopping then.
func (g *Group) probeServers(servers []raft.Server) {
	if !probe.Audited() || len(servers) == 0 || g.raft.State() == raft.Shutdown {
		return
	}
	if err := g.log.Writable(); err != nil && !errors.Is(err, raftlog.ErrFull) {
		return
	}
	var voters []string
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			voters = append(voters, string(s.ID))
		}
	}
	slices.Sort(voters)
	probe.Observe(probe.Event{Kind: probe.UsesVoters, Group: g.config.ID, Text: strings.Join(voters, " ")})
}
