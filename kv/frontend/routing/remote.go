package routing

import (
	"context"

	"raftkv/kv"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
)

// RemoteGroup is a group that has no replica on this node. Commands of clients that do not follow redirects are
// forwarded to its leader.
type RemoteGroup interface {
	ID() uint32
	// Forward sends a request to the group's leader, which executes it at most once. It waits as long as that node is
	// alive, or until ctx ends, which also cancels the remote handler. The error is definite if nothing was done
	// (ErrUndelivered if a retry may help), and otherwise UNCERTAIN. blocks marks a command such as BLPOP.
	Forward(ctx context.Context, request []byte, blocks bool) (answer []byte, err kv.ReplyError)
	// Fenced reports whether the leader executes requests under a Fence. Once true, it stays true.
	Fenced() bool
}

// Fence decides whether a forwarded request may still take effect; package slottable has the fencing rules. Its methods
// may be called from any goroutine.
type Fence interface {
	// Group returns the group to whose leader the request was sent. Group 0 stands for the coordinator.
	Group() uint32
	// Valid returns false if a later command of the same client may have been executed. Once false, it stays false.
	Valid() bool
	// Origin names the request if its sender wants a tag in the coordinator's decision, and is zero otherwise.
	Origin() fsm.Origin
	// Barrier returns nil once all requests that the sender has given up before this one have had their last effect.
	Barrier() error
	// Confirm asks the forwarding node whether the client of a blocking command is still connected. If the answer is
	// no, or does not come, the fence becomes invalid.
	Confirm(ctx context.Context, waiter uint64) bool
}

// WithFence returns a group that rejects reads and proposals with kv.ErrNoLeader once valid returns false.
func WithFence(g Group, valid func() bool) Group { return &fencedGroup{g, valid} }

// WithoutFence removes all WithFence wrappers from g.
func WithoutFence(g Group) Group {
	if inner, ok := g.(*fencedGroup); ok {
		return WithoutFence(inner.Group)
	}
	return g
}

type fencedGroup struct {
	Group
	valid func() bool
}

func (g *fencedGroup) Propose(proposals ...*group.Proposal) {
	for _, p := range proposals {
		if other := p.Valid; other != nil {
			p.Valid = func() bool { return g.valid() && other() }
		} else {
			p.Valid = g.valid
		}
	}
	g.Group.Propose(proposals...)
}

func (g *fencedGroup) ReadIndex(ctx context.Context, mode group.ReadMode) error {
	if !g.valid() {
		return kv.ErrNoLeader
	}
	return g.Group.ReadIndex(ctx, mode)
}

func (g *fencedGroup) ReadIndexForKeys(ctx context.Context) (int64, error) {
	if !g.valid() {
		return 0, kv.ErrNoLeader
	}
	return g.Group.ReadIndexForKeys(ctx)
}

// ErrLeaderUnresponsive ends a request whose leader does not respond although no other leader is known.
const ErrLeaderUnresponsive = kv.ErrUncertain + " (the leader to which the command was forwarded does not answer)"

// ErrUndelivered means that no replica of its group has executed a command. It is safe to retry.
const ErrUndelivered kv.ReplyError = "CLUSTERDOWN no node with a copy of the key's group was reached; nothing was done"

// IsUndelivered reports whether r is ErrUndelivered.
func IsUndelivered(r *kv.Reply) bool {
	return r.Kind == kv.Error && kv.ReplyError(r.Str) == ErrUndelivered
}
