package group

import "github.com/hashicorp/raft"

// maxLag is how many entries raft may have handed to a follower's state machine that are
// not applied yet, as far as a leader that sends more entries is concerned. Raft holds 128
// batches for it, each of at least one entry.
const maxLag = 100

// The loop of hashicorp/raft that stores what a leader sends also hands committed entries
// to the state machine, and blocks when that is 128 batches behind: it is in its replay
// still, or the collector is at work. Then the follower would acknowledge nothing, and two
// such followers stop all writes. So while more is to come, a follower's raft learns of no
// more commits than it can pass on; it learns the rest from later appends. One without
// entries may say everything: nobody waits for its answer. The leader sends one after
// a commit timeout without writes, and when a follower reads (TellCommit). Until then the
// follower applies at most maxLag entries for each append.

// limitCommits lowers the commit index of what a leader has sent, before raft sees it. The log ends with
// entry last.
func (g *Group) limitCommits(args *raft.AppendEntriesRequest, last uint64) {
	if len(args.Entries) > 0 || !g.replay.over() {
		args.LeaderCommitIndex = min(args.LeaderCommitIndex, max(g.fsm.Applied(), g.replay.to)+maxLag)
	}
	joins := args.PrevLogEntry // up to there the log will be the leader's
	if n := len(args.Entries); n > 0 {
		joins = args.Entries[n-1].Index
		last = max(last, joins)
	}
	// Raft would commit what another leader has left behind that.
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, max(joins, g.knownCommitted()))
	if args.LeaderCommitIndex > last {
		// Raft remembers where its log ended before a snapshot replaced it, and panics on entries that
		// are not there.
		args.LeaderCommitIndex = min(args.LeaderCommitIndex, max(last, g.fsm.Applied()))
	}
}
