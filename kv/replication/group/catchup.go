package group

import (
	"iter"

	"github.com/hashicorp/raft"
)

// backlog returns the appends that follow a full one, up to the present end of the log. Into a pipeline raft itself sends only
// one append for each new entry or commit timeout, so a follower of an idle leader would get about 20 entries a second.
//
// Entries that are added meanwhile make raft send again. Like raft's appends, these must pass delayAppend.
func (g *Group) backlog(peer raft.ServerID, sent *raft.AppendEntriesRequest) iter.Seq[*raft.AppendEntriesRequest] {
	return func(yield func(*raft.AppendEntriesRequest) bool) {
		if len(sent.Entries) < maxAppendEntries {
			return // raft has reached the end of the log
		}
		for end := g.raft.LastIndex(); ; {
			previous, next := sent.Entries[len(sent.Entries)-1], *sent
			next.PrevLogEntry, next.PrevLogTerm = previous.Index, previous.Term
			next.Entries = g.readBatch(previous.Index+1, end)
			// Check after reading, so that a removed member gets no entry after its removal.
			if _, member := g.server(peer); !member || len(next.Entries) == 0 || !yield(&next) {
				return
			}
			sent = &next // the caller may have extended it
		}
	}
}

// readBatch returns the entries for one append, from first to at most last. It stops at an unreadable entry: raft meets that
// error again, and sends a snapshot if the entry was compacted.
func (g *Group) readBatch(first, last uint64) (entries []*raft.Log) {
	for index, bytes := first, 0; index <= last && len(entries) < maxAppendEntries && bytes < maxEntryBytes; index++ {
		entry := new(raft.Log)
		if g.log.GetLog(index, entry) != nil {
			break
		}
		entries, bytes = append(entries, entry), bytes+len(entry.Data)
	}
	return entries
}
