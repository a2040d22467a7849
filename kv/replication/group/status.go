package group

import (
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/wire"
)

// Status describes this replica. Matches of the others are known on the leader
// alone.
func (g *Group) Status(node string) wire.ReplicaStatus {
	newest := g.snapshots.Newest()
	first, last := g.log.Bounds()
	applied := g.fsm.Applied()
	s := wire.ReplicaStatus{
		History: g.historyStatus(),
		Node:    node,
		Replica: string(g.config.Replica),
		Role:    g.role(),
		Term:    g.raft.CurrentTerm(),
		Applied: applied,
		// Raft does not know yet what the log alone has proved (replay.go).
		Commit: max(g.commitIndex(), applied),
		First:  first,
		Last:   last,
		Snapshot: wire.SnapshotStatus{
			Index:  newest.Index,
			Term:   newest.Term,
			Bytes:  newest.Size,
			AtMS:   unixMilli(newest.At),
			TookMS: newest.Took.Milliseconds(),
		},
		Keys:      g.fsm.Keys(),
		Databases: g.fsm.Databases(),
		Bytes:     g.fsm.Memory(),
		LogBytes:  g.log.SizeBytes(),
	}
	if last := g.fsm.LastCommit().ID; last.Term != 0 {
		s.Transaction = last.String()
	}
	if locks := g.Locks(); locks != nil {
		s.Prepared, s.LockedMS = locks.ID.String(), time.Since(locks.Since).Milliseconds()
	}
	return s
}

// Matches returns, on the leader, the last index known to be in each other
// replica's log.
func (g *Group) Matches() map[raft.ServerID]uint64 {
	term := g.serving.Load()
	out := make(map[raft.ServerID]uint64)
	if term == 0 {
		return out
	}
	for _, s := range g.Servers() {
		if match, _ := g.acks.match(s.ID, term); match > 0 {
			out[s.ID] = match
		}
	}
	return out
}

// Terms returns in which terms the newest entries of the log were written, oldest first.
func (g *Group) Terms() []wire.TermStart { return g.log.Terms() }

// Entries returns entries of the log: see raftlog.Log.Window.
func (g *Group) Entries(from uint64, count, room int) ([]raft.Log, error) {
	return g.log.Window(from, count, room)
}

func (g *Group) role() string {
	switch g.raft.State() {
	case raft.Leader:
		return wire.RoleLeader
	case raft.Candidate:
		return wire.RoleCandidate
	}
	if s, ok := g.server(g.config.Replica); ok && s.Suffrage != raft.Voter {
		return wire.RoleLearner
	}
	return wire.RoleFollower
}

func unixMilli(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
