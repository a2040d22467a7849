package routing

import (
	"errors"

	"raftkv/kv"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// Write executes one command for slot, as a RESP array, through a group's log.
func Write(g Group, slot uint16, raw []byte) kv.Reply {
	return WriteAs(g, group.NewProposal(), slot, raw)
}

// WriteAs is Write with an empty proposal whose options the caller has set.
func WriteAs(g Group, p *group.Proposal, slot uint16, raw []byte) kv.Reply {
	r := proposeAndWait(g, p, raw)
	CountWrite(g, slot, len(raw), &r)
	return r
}

// Propose is Write without load accounting. For author and weight see group.Proposal.
func Propose(g Group, author any, weight int64, raw []byte) kv.Reply {
	p := group.NewProposal()
	p.Author, p.Weight = author, weight
	return proposeAndWait(g, p, raw)
}

func proposeAndWait(g Group, p *group.Proposal, raw []byte) kv.Reply {
	p.Add(raw)
	g.Propose(p)
	p.Wait()
	return p.Replies[0]
}

// ErrorOf converts an error of a group into the error that the client sees.
func ErrorOf(err error) kv.ReplyError {
	if e, ok := err.(kv.ReplyError); ok { //nolint:errorlint // an error that wraps one says more
		return e
	}
	if e := kv.ReplyError(""); errors.As(err, &e) && e.Uncertain() {
		return e
	}
	return kv.ReplyError("ERR " + err.Error())
}

// A replica counts the operations and bytes that it executes, for metrics, CLUSTER SLOT-STATS and controllers up to release 1.1.
// The balancer uses the commands of clients instead: see redisserver/load.go.

// CountRead counts a read that a group has answered.
func CountRead(g Group, slot uint16, r *kv.Reply) {
	if stats.Served(r) {
		g.Heat().Read(shard.First(slot), len(r.Str))
	}
}

// CountWrite counts a write of the given size that went through a group's log.
func CountWrite(g Group, slot uint16, bytes int, r *kv.Reply) {
	if stats.Served(r) {
		g.Heat().Write(shard.First(slot), bytes)
	}
}
