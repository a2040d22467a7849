package transport

import (
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
)

// Disk tells how far a replica's log is on disk. A leader's may lie behind what
// raft knows of it (raftlog.Options.Early), and then nobody else must learn of a
// commit that counts on it.
type Disk interface {
	// Committed returns the commit index that counts only entries which are on this disk.
	Committed() uint64
	// WaitAllDurable waits until all that was stored so far is on disk.
	WaitAllDurable() error
	// AppendedAt returns when the leader that made an entry appended it; the zero time
	// if the log has no entry of that term there, as after a later leader has replaced it.
	AppendedAt(index, term uint64) time.Time
	// Space returns the state of this disk, and PeerSpace gets that of a follower with each of its answers. Neither may block.
	Space() Space
	PeerSpace(raft.ServerID, Space)
}

// Space says how full a disk is. The numbers are part of the protocol.
type Space uint64

// The states of a disk.
const (
	HasRoom  Space = iota
	LowSpace       // below --min-free
	NoSpace        // the follower refuses entries with data
)

// OnDisk sets whose disk this replica's messages speak of. Without it, all that
// raft knows of is taken to be durable. It must be called before raft starts.
func (g *Group) OnDisk(d Disk) { g.disk = d }

// honest returns args with a commit index that this replica's disk bears out. A
// follower that applied more could not take it back if this leader lost the
// entry in a crash and another replica led without it.
func (g *Group) honest(args *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	if g.disk == nil {
		return args
	}
	committed := g.disk.Committed()
	if args.LeaderCommitIndex <= committed {
		return args
	}
	limited := *args
	limited.LeaderCommitIndex = committed
	return &limited
}

// vouch makes the answer to an append true: raft says that the entries are in the
// log, and whoever asked counts on their being on disk. They are, unless this
// replica led until just now.
func (g *Group) vouch(command any) error {
	if _, ok := command.(*raft.AppendEntriesRequest); !ok || g.disk == nil {
		return nil
	}
	return g.disk.WaitAllDurable()
}

// encodeAppend adds to a request when the entry before those was appended: by that a follower
// knows that its own one is the same (OnAppend).
func (g *Group) encodeAppend(dst []byte, out *frameWriter, target raft.ServerID, args *raft.AppendEntriesRequest) []byte {
	probe.Observe(probe.Event{Kind: probe.Committed, Group: g.id, Index: args.LeaderCommitIndex})
	dst = encodeAppendOf(dst, target, args, out.put)
	if g.disk == nil || args.PrevLogEntry == 0 {
		return dst
	}
	if at := g.disk.AppendedAt(args.PrevLogEntry, args.PrevLogTerm); !at.IsZero() {
		dst = putNumber(dst, uint64(at.UnixNano()))
	}
	return dst
}

// decodePrevious reads what encodeAppend has added.
func decodePrevious(b []byte) time.Time {
	c := &coder{b: b}
	if at := c.number(); at != 0 {
		return time.Unix(0, int64(at))
	}
	return time.Time{}
}
