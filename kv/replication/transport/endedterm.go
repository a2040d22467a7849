package transport

import "github.com/hashicorp/raft"

// Invariant: an answer to a call of one term never decides a call of another.
//
// Raft's goroutines for a follower outlive their term while they wait for an answer. If that has a later term, they fail the
// VerifyLeader calls that were pending in theirs. The failures arrive in a channel that all terms share, so a replica that leads
// again steps down. Such an answer is therefore dropped. The current leader learns of a later term by its own messages.

// checkAnswerTerm fails if an answer would end a leadership that is over already.
func (g *Group) checkAnswerTerm(request, answer uint64) error {
	if leads := g.leads.Load(); answer > request && leads != nil && !(*leads)(request) {
		return raft.ErrNotLeader
	}
	return nil
}
