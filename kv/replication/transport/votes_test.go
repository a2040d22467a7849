package transport

import (
	"testing"

	"github.com/hashicorp/raft"
)

// A candidate that is no voter locally gets a voter's id, except in a leadership transfer. The recorded vote names the real one.
func TestAdaptVote(t *testing.T) {
	g := new(Group)
	g.SetVoters(func() []raft.ServerID { return []raft.ServerID{"n1.1", "n2.1"} })
	for id, want := range map[string]string{"n2.1": "n2.1", "n9.1": "n1.1"} {
		header := raft.RPCHeader{ID: []byte(id), Addr: []byte("host:1")}
		preVote, vote := &raft.RequestPreVoteRequest{RPCHeader: header}, &raft.RequestVoteRequest{RPCHeader: header}
		transfer := &raft.RequestVoteRequest{RPCHeader: header, LeadershipTransfer: true}
		for _, request := range []any{preVote, vote, transfer} {
			g.adaptVote(request)
		}
		if string(preVote.ID) != want || string(vote.ID) != want || string(transfer.ID) != id {
			t.Errorf("%s is %s in a pre-vote, %s in a vote and %s in a transfer", id, preVote.ID, vote.ID, transfer.ID)
		}
		for _, recorded := range [][]byte{vote.Addr, transfer.Addr} {
			if string(recorded) != "host:1\x00"+id || g.DecodePeer(recorded) != "host:1" {
				t.Errorf("the vote for %s is recorded as %q, with the address %q", id, recorded, g.DecodePeer(recorded))
			}
		}
	}
}
