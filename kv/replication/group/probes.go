package group

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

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
	applied := probe.Event{Kind: probe.Applied, Group: d.group, Index: log.Index, Term: log.Term}
	if d.LastEffect() == log.Index {
		applied.Text = "visible"
	}
	probe.Observe(applied)
	probe.Claim(probe.AppliedEntry, d.group, log.Index,
		fmt.Sprintf("%s (term %d, checksum %08x, after entry %d)", d.LiveCounts(), log.Term, crc32.ChecksumIEEE(log.Data), previous))
	if log.Index%hashInterval == 0 && d.Memory() < largestHashed {
		d.probeState()
	}
	d.probeRoundTrip()
	if entry, err := fsm.DecodeEntry(log.Data); err == nil && entry.Kind == fsm.Admin && probe.Audited() {
		slots, _ := d.Ownership()
		text, _ := json.Marshal(slots) // numbers always encode
		probe.Observe(probe.Event{Kind: probe.ServesSlots, Group: d.group, Index: log.Index, Text: string(text)})
	}
}

func (d *durableFSM) probeState() { probeState(d.group, d.FSM) }

func probeState(group uint32, f *fsm.FSM) {
	if probe.Audited() && f.Err() == nil {
		probe.Observe(probe.Event{Kind: probe.HasState, Group: group, Index: f.Applied(), Text: f.LiveCounts() + ", " + f.LiveHashes()})
	}
}

// roundTrips has the values of FSM.LiveFeatures that this process has checked.
var roundTrips sync.Map

// probeRoundTrip compares the state with the result of its snapshot, once for each combination of features. Some exist
// only for milliseconds, so real snapshots would rarely meet them.
func (d *durableFSM) probeRoundTrip() {
	if !probe.Audited() || d.Err() != nil || d.Memory() >= largestHashed {
		return
	}
	if _, checked := roundTrips.LoadOrStore(d.LiveFeatures(), true); checked {
		return
	}
	d.probeState()
	restored, err := d.RoundTrip()
	probe.Assert(err == nil, d.group, fmt.Sprint("a snapshot can be restored: ", err))
	probeState(d.group, restored)
}

var probedReads atomic.Uint64

// probeRead reports the beginning of a linearizable read. The caller calls served if the state may then be read.
func (g *Group) probeRead() (served func()) {
	e := probe.Event{Kind: probe.ReadBegins, Group: g.config.ID, Read: probedReads.Add(1)}
	probe.Observe(e)
	return func() {
		e.Kind, e.Index = probe.ReadServed, g.fsm.Applied()
		probe.Observe(e)
	}
}

// probedLog checks the invariant of space.go.
type probedLog struct {
	*raftlog.Log
	group uint32
}

func (g *Group) logStore() raft.LogStore {
	if probe.Audited() {
		return probedLog{g.log, g.config.ID}
	}
	return g.log
}

func (l probedLog) StoreLogs(logs []*raft.Log) error {
	err := l.Log.StoreLogs(logs)
	probe.Assert(err == nil || hasFailed(l.Log), l.group, fmt.Sprint("a replica stops after an error of its log store: ", err))
	return err
}

func hasFailed(log *raftlog.Log) bool {
	err := log.Writable()
	return err != nil && !errors.Is(err, raftlog.ErrFull)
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
	if !probe.Audited() || len(servers) == 0 || g.raft.State() == raft.Shutdown || hasFailed(g.log) {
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
