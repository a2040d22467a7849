package diagnostics

import (
	"fmt"

	"raftkv/kv"
	"raftkv/kv/replication/dump"
	"raftkv/kv/wire"
)

// maxEntriesBytes is the approximate limit on the log data that one request decodes.
const maxEntriesBytes = 4 << 20

// Entries returns entries of the local replica's log, starting at from, or the newest if from is 0.
func (sr *StatusReporter) Entries(group uint32, from uint64, count int) (wire.Entries, error) {
	out := wire.Entries{Node: sr.cluster.Self, Group: group, Entries: []wire.Entry{}}
	g := sr.cluster.Group(group)
	if g == nil {
		return out, kv.ReplyError(fmt.Sprintf("NOTFOUND node %s has no replica of group %d", sr.cluster.Self, group))
	}
	logs, err := g.Entries(from, count, maxEntriesBytes)
	for i := range logs {
		out.Entries = append(out.Entries, dump.Brief(&logs[i]))
	}
	state := g.RaftState()
	state.Vote = g.Vote(state.Term)
	out.Commit, out.State, out.Terms = state.Commit, &state, g.Terms()
	return out, err
}
