package transport

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"
)

// A commit notice is an append without entries that tells a follower the commit index at once. Raft does so only with the
// next entry, or after a commit timeout.
//
// Invariant: on a connection each member has at most one unanswered notice. Later ones replace each other until the
// answer comes. A member that installs a snapshot answers nothing for a long time.

// TellCommit tells the peers, without waiting, that all entries up to index are committed. The caller must have led in
// term when index was committed, and the entry there must be of term: then a follower that has an entry of the same term
// there has the same entries up to it.
func (g *Group) TellCommit(peers []raft.Server, term, index uint64) {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(g.replica), Addr: []byte(g.LocalAddr())}
	args := &raft.AppendEntriesRequest{RPCHeader: header, Term: term, PrevLogEntry: index, PrevLogTerm: term, LeaderCommitIndex: index}
	for _, peer := range peers {
		if peer.ID == g.replica {
			continue
		}
		// The bulk connection keeps the notice behind the entries that are on their way.
		to := member{g, peer.ID}
		if c := g.peer(peer.ID, peer.Address).bulk.live(); c != nil && c.beginNotice(to, args) {
			c.sendNotice(to, args, false)
		}
	}
}

// member is another replica of a group.
type member struct {
	group *Group
	id    raft.ServerID
}

// beginNotice reports whether a notice may be sent now. Otherwise it is sent after the answer to the last one.
func (c *clientConn) beginNotice(to member, args *raft.AppendEntriesRequest) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if next, unanswered := c.notices[to]; unanswered {
		if next == nil || next.LeaderCommitIndex <= args.LeaderCommitIndex { // pipelined entries end in any order
			c.notices[to] = args
		}
		return false
	}
	c.notices[to] = nil
	return true
}

// sendNotice needs no error: the connection has then ended, and with it the record of its notices.
func (c *clientConn) sendNotice(to member, args *raft.AppendEntriesRequest, patient bool) {
	x := &exchange{conn: c, answered: func([]byte, error) { c.endNotice(to) }}
	err := c.startWhen(context.Background(), patient, x, methodAppend, to.group.id, func(dst []byte, out *frameWriter) []byte {
		return to.group.encodeAppend(dst, out, to.id, args)
	})
	if errors.Is(err, errBusy) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.background(func() { c.sendNotice(to, args, true) })
	}
}

// endNotice follows the answer to a notice. It does not block.
func (c *clientConn) endNotice(to member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := c.notices[to]
	if next == nil {
		delete(c.notices, to)
		return
	}
	c.notices[to] = nil
	c.background(func() { c.sendNotice(to, next, true) })
}
