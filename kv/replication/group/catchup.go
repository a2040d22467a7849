package group

import (
	"iter"

	"github.com/hashicorp/raft"
)

// backlog returns the appends that follow a full one, up to the present end of the log. Into a pipeline raft itself sends only
// one append for each new entry or commit timeout, so a follower of an idle leader would get about 20 entries a second.
//
// It ends early when raft has to decide what to send next. Entries that are added meanwhile make raft send again.
func (g *Group) backlog(peer raft.ServerID, sent *raft.AppendEntriesRequest) iter.Seq[*raft.AppendEntriesRequest] {
	return func(yield func(*raft.AppendEntriesRequest) bool) {
		end := g.raft.LastIndex()
		for len(sent.Entries) == maxAppendEntries {
			previous := sent.Entries[maxAppendEntries-1]
			next := *sent
			next.PrevLogEntry, next.PrevLogTerm = previous.Index, previous.Term
			next.Entries = g.readEntries(previous.Index+1, min(previous.Index+maxAppendEntries, end))
			// Check after reading: a later leader may have replaced the entries, and a removed member gets none after its removal.
			_, member := g.server(peer)
			if len(next.Entries) == 0 || !member || !g.leadsIn(next.Term) || !yield(&next) {
				return
			}
			sent = &next
		}
	}
}

// readEntries returns the entries from first to last, or those before an unreadable one. Raft meets that error again and handles it.
func (g *Group) readEntries(first, last uint64) []*raft.Log {
	var entries []*raft.Log
	for index := first; index <= last; index++ {
		entry := new(raft.Log)
		if g.log.GetLog(index, entry) != nil {
			break
		}
		entries = append(entries, entry)
	}
	return entries
}
