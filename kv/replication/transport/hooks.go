package transport

import (
	"context"
	"iter"
	"time"

	"github.com/hashicorp/raft"
)

// A replica sets these functions to see and steer the messages between raft and the network.

// AckFunc is told of each AppendEntries that peer has answered in the same term:
// when it had been sent, and up to which index the peer's log is known to match
// (0: the answer does not tell). It must not block.
type AckFunc func(peer raft.ServerID, term uint64, sent time.Time, match uint64)

// OnAck sets who is told of answered appends.
func (g *Group) OnAck(fn AckFunc) { g.onAck.Store(&fn) }

// OnBeat sets who is told that raft shall send its next heartbeats to all followers,
// as VerifyLeader makes it. It must not block.
func (g *Group) OnBeat(fn func()) { g.onBeat.Store(&fn) }

// SetLeads sets the function that reports whether the replica still leads in a term. It must not block.
func (g *Group) SetLeads(fn func(term uint64) bool) { g.leads.Store(&fn) }

// SetTerm sets the function that returns the replica's current term. It must not block.
func (g *Group) SetTerm(fn func() uint64) { g.term.Store(&fn) }

// ReceiveFunc sees, and may change or refuse, an append before raft gets it. previous is when
// the leader's entry before those was appended, 0 if it does not tell. It must not block.
type ReceiveFunc func(args *raft.AppendEntriesRequest, previous time.Time) error

// Admit lets requests through to the ReceiveFunc, the InstallFunc and raft. Until then they wait, so none escapes its check.
func (g *Group) Admit() { g.admitOnce.Do(func() { close(g.admitted) }) }

// OnAppend sets who sees what a leader sends before raft does.
func (g *Group) OnAppend(fn ReceiveFunc) { g.receive.Store(&fn) }

// ShortCut calls answer, which has raft answer a heartbeat of term past its main loop, if
// that is safe now; it returns whether it was. It must not block.
type ShortCut func(term uint64, answer func()) (answered bool)

// OnHeartbeat sets what decides which heartbeats raft answers past its main loop. All
// others wait for that as other requests do. Without it, none does.
func (g *Group) OnHeartbeat(fn ShortCut) { g.short.Store(&fn) }

// InstallFunc decides about a leader's snapshot. It calls install to have raft install it. If it returns nil without
// that call, the leader is told that the replica has the snapshot's entries. It may wait until ctx ends.
type InstallFunc func(ctx context.Context, args *raft.InstallSnapshotRequest, install func() error) error

// OnInstall sets who sees a leader's snapshot before raft does.
func (g *Group) OnInstall(fn InstallFunc) { g.install.Store(&fn) }

// SendFunc may delay or refuse an append before it is sent to a peer. Heartbeats do not wait for it.
type SendFunc func(peer raft.ServerID, args *raft.AppendEntriesRequest) error

// OnSend sets the SendFunc.
func (g *Group) OnSend(fn SendFunc) { g.send.Store(&fn) }

func (g *Group) beforeSend(peer raft.ServerID, args *raft.AppendEntriesRequest) error {
	if fn := g.send.Load(); fn != nil {
		return (*fn)(peer, args)
	}
	return nil
}

// BacklogFunc returns the appends that a pipeline sends to a peer after one of raft's, without being asked by raft.
type BacklogFunc func(peer raft.ServerID, sent *raft.AppendEntriesRequest) iter.Seq[*raft.AppendEntriesRequest]

// SetBacklog sets the BacklogFunc.
func (g *Group) SetBacklog(fn BacklogFunc) { g.backlog.Store(&fn) }
