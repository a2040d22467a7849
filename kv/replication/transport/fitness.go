package transport

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// This file serves a replica that doubts whether it can lead: see kv/replication/group/fitness.go.

// Arriving reports whether a peer has just confirmed a part of a large append for which this group waits: its own, or
// another group's ahead of it on their connection. An append that has been refused since is no longer pending.
func (g *Group) Arriving(peer raft.Server) bool {
	c := g.peer(peer.ID, peer.Address).bulk.live()
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	recent := func(at time.Time) bool { return time.Since(at) < 3*progressInterval }
	if c.writer != nil && recent(c.progressed) { // this group may be waiting for writeLock
		return true
	}
	for _, x := range c.pending {
		if x.group == g.id && recent(x.progressed) {
			return true
		}
	}
	return false
}

// Reaches reports whether appends get through to a voter's raft. It sends an empty one of term 0, which raft refuses
// without any effect.
func (g *Group) Reaches(ctx context.Context, voter raft.Server) bool {
	c, err := g.peer(voter.ID, voter.Address).bulk.get(ctx)
	if err != nil {
		return false
	}
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(g.replica), Addr: []byte(g.LocalAddr())}
	args := &raft.AppendEntriesRequest{RPCHeader: header}
	x, err := c.send(ctx, methodAppend, g.id, func(dst []byte) []byte { return encodeAppend(dst, voter.ID, args) })
	if err == nil {
		_, err = x.wait(ctx)
	}
	return err == nil
}

// Abstain makes the replica lose its pre-votes for a time. It still votes, and Campaign still works.
func (g *Group) Abstain(d time.Duration) { g.abstainsUntil.Store(new(time.Now().Add(d))) }

func (g *Group) abstains() bool {
	until := g.abstainsUntil.Load()
	return until != nil && time.Now().Before(*until)
}
