package slottable

import (
	"context"
	"errors"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/view"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/replication/transport"
)

const (
	// awayLook is how often a request that is not answered looks who leads its group.
	awayLook = 250 * time.Millisecond
	// awayLooks is after how many looks it asks whether its node lives, although that still seems to lead.
	awayLooks = 20
)

// away is routing.Away: requests go to the group's leader.
type away struct {
	cluster *view.View
	group   uint32
}

func (a away) ID() uint32 { return a.group }

func (a away) leader() string { return a.cluster.PeerOf(a.cluster.LeaderOf(a.group)) }

var errSilent = errors.New("the node to which the command was passed on does not answer")

func (a away) Pass(ctx context.Context, request []byte) ([]byte, kv.ReplyError) {
	return a.call(ctx, calls.Pass, request)
}

// call is Pass for any of package calls.
func (a away) call(ctx context.Context, method uint8, request []byte) ([]byte, kv.ReplyError) {
	peer := a.leader()
	if peer == "" || peer == a.cluster.Peer {
		return nil, routing.ErrAway
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watching.Go(func() { cancel(a.watch(ctx, peer)) })
	answer, begun, err := a.cluster.Transport.Alone(ctx, peer, method, request)
	refused := kv.ReplyError("")
	switch {
	case err == nil:
		return answer, ""
	case !begun:
		return nil, routing.ErrAway
	case errors.As(err, &refused):
		return nil, refused
	case errors.As(err, new(transport.RemoteError)):
		return nil, kv.Refused("the node that leads takes no commands from nodes without a copy: %v. Upgrade it, or connect to it; nothing was done", err)
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	}
	return nil, kv.Uncertain(err)
}

// watch returns when ctx ends, or when a node hangs or is cut off. A request may take any time: clients wait for elements.
func (a away) watch(ctx context.Context, peer string) error {
	look := time.NewTicker(awayLook)
	defer look.Stop()
	for looks, missed := 1, 0; ; looks++ {
		select {
		case <-look.C:
		case <-ctx.Done():
			return nil
		}
		leads := a.leader() == peer
		if leads && missed == 0 && looks%awayLooks != 0 {
			continue
		}
		if _, err := a.cluster.Greet(ctx, peer); err == nil {
			missed = 0
		} else if missed++; missed > 1 && (!leads || missed > 5) {
			return errSilent
		}
	}
}
