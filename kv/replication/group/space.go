package group

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
)

// Invariant: free space is checked before raft gets an entry, on the leader (spaceRefusal) and on followers (checkSpace).
// The log store refuses nothing, because raft goes on as if a failed write had happened: it uses a configuration that is
// in no log, or keeps the end of a log that it has truncated.
//
// Entries without data (no-ops, barriers, ticks, configurations) pass. So a group whose disks are all nearly full still
// elects leaders and serves reads, unless a quorum would first have to store an earlier write, or truncate its log.

// spaceRefusal returns why the leader's disk takes no such proposal now, or "".
func (g *Group) spaceRefusal(p *Proposal) kv.ReplyError {
	if len(p.Ends) == 0 {
		return ""
	}
	switch err := g.log.Writable(); {
	case err == nil, p.mayGoOn() && g.log.Deletable():
		return ""
	case errors.Is(err, raftlog.ErrFull):
		return kv.ErrDiskFull
	}
	return kv.ErrClosing
}

// checkSpace fails if a follower's disk has no room for the entries of an append. The log ends with entry last.
func (g *Group) checkSpace(entries []*raft.Log, last uint64) error {
	if len(entries) == 0 {
		return nil
	}
	err := g.log.Storable()
	if err == nil || !slices.ContainsFunc(entries, func(e *raft.Log) bool { return g.needsSpace(e, last) }) {
		return nil
	}
	return err
}

func (g *Group) needsSpace(e *raft.Log, last uint64) bool {
	if e.Index <= last { // a conflict truncates the log, which starts a new segment
		var own raft.Log
		return g.log.GetLog(e.Index, &own) == nil && own.Term != e.Term
	}
	if e.Type != raft.LogCommand {
		return false
	}
	entry, err := fsm.DecodeEntry(e.Data)
	return err != nil || len(entry.Payload) > 0
}

// The answers to CallSpace.
const (
	noSpace       byte = iota
	spaceToFollow      // the replica stores a leader's entries
	spaceToLead        // it also takes clients' writes
)

func (g *Group) space() byte {
	switch {
	case g.log.Writable() == nil:
		return spaceToLead
	case g.log.Storable() == nil:
		return spaceToFollow
	}
	return noSpace
}

const (
	// spaceInterval is how often a leader looks at its disk, and the timeout of its question to a voter.
	spaceInterval = 500 * time.Millisecond
	// spaceRetry follows a failed handover, which has interrupted reads.
	spaceRetry = 5 * time.Second
)

// spaceLoop hands leadership over while this leader refuses writes that another voter could commit.
func (g *Group) spaceLoop(ctx context.Context) {
	var failed time.Time
	every(ctx, g.pulse, func() time.Duration { return spaceInterval }, func() {
		if !g.Serving() || !errors.Is(g.log.Writable(), raftlog.ErrFull) || time.Since(failed) < spaceRetry {
			return
		}
		to := g.successor(g.votersWithSpace(ctx))
		if to == "" {
			return
		}
		log := g.config.Logger.With("topic", "leadership", "group", g.config.ID, "to", string(to))
		log.Warn("the disk is nearly full, and another voter has room")
		if err := g.TransferLeadership(to); err != nil {
			failed = time.Now()
			log.Info("leadership stays where it is", "error", err)
		}
	})
}

// votersWithSpace returns the voters that could take writes, or none if no quorum could store them.
func (g *Group) votersWithSpace(ctx context.Context) (found []raft.ServerID) {
	storing := 0
	for _, s := range g.Servers() {
		if s.Suffrage != raft.Voter {
			continue
		}
		space := g.askSpace(ctx, s)
		if space >= spaceToFollow {
			storing++
		}
		if space == spaceToLead {
			found = append(found, s.ID)
		}
	}
	if storing < g.Quorum() {
		return nil
	}
	return found
}

// askSpace returns noSpace if a member does not answer, or is of a release without CallSpace.
func (g *Group) askSpace(ctx context.Context, s raft.Server) byte {
	if s.ID == g.config.Replica {
		return g.space()
	}
	if time.Since(g.Heard(string(s.ID))) > g.config.Timing.Heartbeat {
		return noSpace
	}
	ctx, cancel := context.WithTimeout(ctx, spaceInterval)
	defer cancel()
	answer, err := g.config.Transport.Node().Call(ctx, string(s.Address), CallSpace, binary.BigEndian.AppendUint32(nil, g.config.ID))
	if err != nil || len(answer) != 1 {
		return noSpace
	}
	return answer[0]
}
