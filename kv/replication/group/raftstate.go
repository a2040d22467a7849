package group

import (
	"github.com/hashicorp/raft"

	"raftkv/kv/wire"
	"raftkv/shard"
)

// RaftState returns the replica's state without its vote, and reads no file. Its fields are not read atomically.
func (g *Group) RaftState() wire.RaftState {
	newest := g.snapshots.Newest()
	s := wire.RaftState{
		Role: g.role(), Term: g.raft.CurrentTerm(), Leader: shard.NodeOf(g.Leader()),
		Commit: max(g.commitIndex(), g.fsm.Applied()), Snapshot: newest.Index,
	}
	s.First, s.Last = g.log.Bounds()
	if terms := g.log.Terms(); s.Last < max(newest.Index, 1) {
		s.First, s.Last, s.LastTerm = newest.Index+1, newest.Index, newest.Term
	} else if len(terms) > 0 {
		s.LastTerm = terms[len(terms)-1].Term
	}
	return s
}

// Vote reads from the disk for which node the replica has voted in a term. It returns "" if it has not, or if that node is
// no member any more.
func (g *Group) Vote(term uint64) string {
	voted, candidate, err := g.log.Vote()
	if err != nil || voted != term {
		return ""
	}
	for _, s := range g.Servers() {
		if s.Suffrage == raft.Voter && s.Address == g.config.Transport.DecodePeer(candidate) {
			return shard.NodeOf(s.ID)
		}
	}
	return ""
}
