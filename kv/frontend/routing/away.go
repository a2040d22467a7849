package routing

import (
	"context"

	"raftkv/kv"
)

// Away is a group of which this node has no replica, for clients that do not follow redirects.
type Away interface {
	ID() uint32
	// Pass has a node with a replica answer a request, once. It waits for as long as that node lives, or until ctx
	// ends, which that node notices. The error is ErrAway if nothing was sent, and else UNCERTAIN.
	Pass(ctx context.Context, request []byte) (answer []byte, err kv.ReplyError)
}

// ErrAway says that a command has reached no replica of its group.
const ErrAway kv.ReplyError = "CLUSTERDOWN no node with a copy of the key's group was reached; nothing was done"

// IsAway tells whether a reply is ErrAway.
func IsAway(r *kv.Reply) bool { return r.Kind == kv.Error && kv.ReplyError(r.Str) == ErrAway }
