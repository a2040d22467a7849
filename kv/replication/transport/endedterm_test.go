package transport

import (
	"bytes"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// The follower is in term 5, and the request of term 3. A leader of term 3 must learn that, and a former one must not.
func TestAnswerToAnEndedTermIsDropped(t *testing.T) {
	entries := func() *raft.AppendEntriesRequest {
		return &raft.AppendEntriesRequest{RPCHeader: header, Term: 3, Entries: []*raft.Log{{Index: 1, Term: 3}}}
	}
	// Each returns the term that raft would act on.
	calls := map[string]func(g *Group, to raft.ServerAddress) (uint64, error){
		"append": func(g *Group, to raft.ServerAddress) (uint64, error) {
			var resp raft.AppendEntriesResponse
			err := g.AppendEntries("b.1", to, entries(), &resp)
			return resp.Term, err
		},
		"heartbeat": func(g *Group, to raft.ServerAddress) (uint64, error) {
			var resp raft.AppendEntriesResponse
			err := g.AppendEntries("b.1", to, &raft.AppendEntriesRequest{RPCHeader: header, Term: 3}, &resp)
			return resp.Term, err
		},
		"snapshot": func(g *Group, to raft.ServerAddress) (uint64, error) {
			var resp raft.InstallSnapshotResponse
			args := &raft.InstallSnapshotRequest{RPCHeader: header, SnapshotVersion: 1, Term: 3, Size: 1}
			err := g.InstallSnapshot("b.1", to, args, &resp, bytes.NewReader([]byte{0}))
			return resp.Term, err
		},
		"pipeline": func(g *Group, to raft.ServerAddress) (uint64, error) {
			p, err := g.AppendEntriesPipeline("b.1", to)
			if err != nil {
				return 0, err
			}
			defer p.Close()
			if _, err := p.AppendEntries(entries(), new(raft.AppendEntriesResponse)); err != nil {
				return 0, err
			}
			f := <-p.Consumer()
			if term := f.Response().Term; term != 0 { // raft does not look at the error
				return term, nil
			}
			return 0, f.Error()
		},
	}
	for name, call := range calls {
		for _, ends := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				a, b := listen(t, "c", nil), listen(t, "c", nil)
				var ended atomic.Bool
				leader := a.Group(1, "a.1")
				leader.SetLeads(func(uint64) bool { return !ended.Load() })
				answer := func(rpc raft.RPC) {
					ended.Store(ends)
					if rpc.Reader == nil {
						rpc.Respond(&raft.AppendEntriesResponse{Term: 5}, nil)
						return
					}
					_, err := io.Copy(io.Discard, rpc.Reader)
					rpc.Respond(&raft.InstallSnapshotResponse{Term: 5}, err)
				}
				follower := b.Group(1, "b.1")
				follower.SetHeartbeatHandler(answer)
				serve(follower, answer)
				term, err := call(leader, raft.ServerAddress(b.Addr()))
				if ends && !errors.Is(err, raft.ErrNotLeader) || !ends && (err != nil || term != 5) {
					t.Errorf("%s, the term has ended: %v; raft gets the term %d and the error %v", name, ends, term, err)
				}
			})
		}
	}
}
