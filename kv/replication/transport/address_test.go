package transport

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// refused tells of dials that fail.
type refused struct {
	Network
	told chan error
}

func (r refused) Dial(ctx context.Context, addr string) (net.Conn, error) {
	nc, err := r.Network.Dial(ctx, addr)
	if err != nil {
		select {
		case r.told <- err:
		default:
		}
	}
	return nc, err
}

// TestAppendFollowsAMove has an append wait for a follower that has gone to another address.
func TestAppendFollowsAMove(t *testing.T) { synctest.Test(t, testAppendFollowsAMove) }

func testAppendFollowsAMove(t *testing.T) {
	a, gone, b := listen(t, "c", nil), listen(t, "c", nil), listen(t, "c", nil)
	dials := refused{a.opts.Network, make(chan error, 1)}
	a.opts.Network = dials
	old := raft.ServerAddress(gone.Addr())
	if err := gone.Close(); err != nil {
		t.Fatal(err)
	}
	serve(b.Group(1, "b.1"), func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Success: true}, nil) })
	g := a.Group(1, "a.1")
	begun := time.Now()
	done := make(chan error, 1)
	go func() {
		args := &raft.AppendEntriesRequest{RPCHeader: header, Term: 1, Entries: []*raft.Log{{Index: 1, Term: 1}}}
		done <- g.AppendEntries("b.1", old, args, new(raft.AppendEntriesResponse))
	}()
	<-dials.told
	a.SetAddr("b", b.Addr())
	if err := <-done; err != nil || time.Since(begun) > reconnectWait/2 {
		t.Errorf("after %v: %v", time.Since(begun), err)
	}
}
