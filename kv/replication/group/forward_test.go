package group

import (
	"context"
	"encoding/binary"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/heat"
	"raftkv/tests/cluster"
)

// forwardedRequest encodes a request of forward.CallPropose.
func forwardedRequest(term, sender, seq uint64, proposals ...*Proposal) []byte {
	r := forward.Request{Term: term, Sender: sender, Seq: seq, Since: seq}
	for _, p := range proposals {
		r.Proposals = append(r.Proposals, forward.Proposal{Commands: p.Commands, Ends: p.Ends})
	}
	return r.Encode(1)
}

func setProposal(key, value string) *Proposal {
	p := NewProposal()
	p.Add(resp.AppendCommand(nil, "SET", key, value))
	p.Add(resp.AppendCommand(nil, "GET", key))
	return p
}

// The leader executes forwarded proposals and returns the replies of each. Fencing rejects a request of another term,
// and one that a later request has overtaken.
func TestLeaderServesForwardedProposals(t *testing.T) {
	synctest.Test(t, testLeaderServesForwardedProposals)
}

func testLeaderServesForwardedProposals(t *testing.T) {
	g := openAlone(t)
	defer g.Close()
	if _, err := g.Admin(fsm.OwnSlots(1, shard.All)); err != nil {
		t.Fatal(err)
	}
	ask := func(payload []byte) ([]byte, error) {
		return ServeCall(t.Context(), func(uint32) *Group { return g }, forward.CallPropose, payload)
	}
	term := g.Term()
	answer, err := ask(forwardedRequest(term, 7, 5, setProposal("a", "1"), setProposal("b", "2")))
	if err != nil {
		t.Fatal(err)
	}
	result, err := forward.DecodeResponse(answer, 4)
	if err != nil || string(result.Replies[1].Str) != "1" || string(result.Replies[3].Str) != "2" || result.Term != term {
		t.Errorf("%+v, %v", result, err)
	}
	hot := make(map[uint16]bool) // the balancer goes by what leaders count
	g.Heat().Fold(time.Now().Add(time.Minute))
	g.Heat().Each(func(h heat.SlotHeat) { hot[h.Slot] = h.Writes > 0 && h.Reads > 0 })
	if !hot[shard.Slot([]byte("a"))] || !hot[shard.Slot([]byte("b"))] {
		t.Errorf("forwarded commands are not counted: %v", hot)
	}
	whole := forwardedRequest(term, 7, 9, setProposal("c", "3"))
	for what, payload := range map[string][]byte{
		"an earlier request":  forwardedRequest(term, 7, 4, setProposal("a", "late")),
		"of an earlier term":  forwardedRequest(term-1, 7, 6, setProposal("a", "late")),
		"of a later term":     forwardedRequest(term+1, 7, 6, setProposal("a", "late")),
		"nothing":             {0, 0, 0, 1},
		"cut off":             whole[:len(whole)-3],
		"two commands as one": forwardedRequest(term, 7, 8, &Proposal{Commands: append(resp.AppendCommand(nil, "PING"), resp.AppendCommand(nil, "PING")...), Ends: []int{28}}),
	} {
		if _, err := ask(payload); err == nil {
			t.Errorf("%s was executed", what)
		}
	}
	if answer, err = ask(forwardedRequest(term, 8, 1, setProposal("a", "other"))); err != nil {
		t.Errorf("another follower's first request: %v", err)
	}
	if _, err := forward.DecodeResponse(answer[:len(answer)-1], 2); err == nil {
		t.Error("an answer that is cut off passes for whole")
	}
}

// At its memory limit, the leader accepts only those forwarded proposals that need no more memory.
func TestForwardedProposalsAtMemoryLimit(t *testing.T) {
	synctest.Test(t, testForwardedProposalsAtMemoryLimit)
}

func testForwardedProposalsAtMemoryLimit(t *testing.T) {
	g := openAloneIn(t, t.TempDir(), func(c *Config) { c.Room = func(context.Context) bool { return false } })
	defer g.Close()
	if _, err := g.Admin(fsm.OwnSlots(1, shard.All)); err != nil {
		t.Fatal(err)
	}
	removing := NewProposal()
	removing.Add(resp.AppendCommand(nil, "DEL", "a"))
	answer, err := ServeCall(t.Context(), func(uint32) *Group { return g }, forward.CallPropose, forwardedRequest(g.Term(), 7, 1, setProposal("a", "1"), removing))
	if err != nil {
		t.Fatal(err)
	}
	result, err := forward.DecodeResponse(answer, 3)
	if err != nil || string(result.Replies[0].Str) != string(kv.ErrOutOfMemory) || result.Replies[2].Kind != kv.Int {
		t.Errorf("%+v, %v", result, err)
	}
}

// A forwarded proposal has a definite outcome if the leader reports one or cannot have received it. The follower waits
// for an unresponsive leader until another one is known.
func TestFollowerForwardsProposals(t *testing.T) { synctest.Test(t, testFollowerForwardsProposals) }

func testFollowerForwardsProposals(t *testing.T) {
	asked := make(chan uint64, 10)
	answers := make(chan func() ([]byte, error), 1)
	leader := listenTransport(t, "n2", func(ctx context.Context, method uint8, payload []byte) ([]byte, error) {
		if method != forward.CallPropose {
			return make([]byte, 8), nil
		}
		asked <- binary.BigEndian.Uint64(payload[4:])
		select {
		case answer := <-answers:
			return answer()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	})
	g, _ := openFollower(t, Timing{Heartbeat: time.Minute, Election: time.Minute, Lease: time.Minute, Commit: time.Minute})
	lead := func(term uint64) {
		t.Helper()
		heartbeat := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2.1"), Addr: []byte(leader.Addr())}, Term: term}
		if err := leader.Group(1, "n2.1").AppendEntries("n1.1", g.config.Transport.LocalAddr(), heartbeat, new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
	}
	propose := func() string {
		p := setProposal("a", "1")
		g.Forwarder().Propose(p)
		p.Wait()
		return string(p.Replies[1].Str)
	}
	if got := propose(); got != string(kv.ErrNoLeader) {
		t.Errorf("without a leader: %s", got)
	}
	lead(100)
	for _, x := range []struct {
		answer func() ([]byte, error)
		want   string
	}{
		{func() ([]byte, error) {
			return forward.AppendReply(forward.AppendReply(forward.NewResponse(0, 0), new(kv.OK)), new(kv.BulkString("1"))), nil
		}, "1"},
		{func() ([]byte, error) { return nil, kv.ErrNotReady }, string(kv.ErrNotReady)},
		{func() ([]byte, error) { return nil, errors.New("call 25 is not known by this version") },
			"ERR the leader n2.1 does not accept forwarded commands"},
		{func() ([]byte, error) { return []byte("no answer"), nil }, string(kv.ErrUncertain)},
	} {
		answers <- x.answer
		if got := propose(); !strings.HasPrefix(got, x.want) {
			t.Errorf("%s, want %s", got, x.want)
		}
		if term := <-asked; term != 100 {
			t.Errorf("the leader of term %d was asked", term)
		}
	}
	began := time.Now()
	p := setProposal("a", "1")
	g.Forwarder().Propose(p)
	<-asked
	lead(101)
	p.Wait()
	if got := string(p.Replies[0].Str); !strings.HasPrefix(got, string(kv.ErrUncertain)) || time.Since(began) > cluster.Patience {
		t.Errorf("after %v: %s", time.Since(began), got)
	}
}

// A proposal that becomes invalid while it is queued has no effect.
func TestInvalidProposalIsDropped(t *testing.T) { synctest.Test(t, testInvalidProposalIsDropped) }

func testInvalidProposalIsDropped(t *testing.T) {
	g := openAlone(t)
	defer g.Close()
	if _, err := g.Admin(fsm.OwnSlots(1, shard.All)); err != nil {
		t.Fatal(err)
	}
	var gone atomic.Bool
	dropped, read := setProposal("a", "late"), NewProposal()
	dropped.Valid = func() bool { return !gone.Load() }
	read.Add(resp.AppendCommand(nil, "GET", "a"))
	release := g.proposer.hold(cluster.Patience)
	g.Propose(dropped, read)
	gone.Store(true)
	release()
	dropped.Wait()
	read.Wait()
	if string(dropped.Replies[0].Str) != string(kv.ErrNoLeader) || read.Replies[0].Kind != kv.Nil {
		t.Errorf("SET: %v, GET: %v", dropped.Replies[0], read.Replies[0])
	}
}

func TestForwardedProposalEndsWithItsTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := openAlone(t)
		defer g.Close()
		term, last, release := g.Term(), g.raft.LastIndex(), g.proposer.hold(cluster.Patience)
		time.AfterFunc(time.Millisecond, func() {
			g.serve(term + 2) // as if it was deposed and elected again while the proposal is queued
			release()
		})
		request := forwardedRequest(term, 7, 1, setProposal("a", "late"))
		response, err := ServeCall(t.Context(), func(uint32) *Group { return g }, forward.CallPropose, request)
		if err != nil || !strings.Contains(string(response), string(kv.ErrNoLeader)) || g.raft.LastIndex() != last {
			t.Errorf("%q, %v; the log has grown by %d", response, err, g.raft.LastIndex()-last)
		}
	})
}

// A second try would fail definitely, and hide that the leader may have proposed the first.
func TestForwardingOverABrokenConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader := listenTransport(t, "n2", func(context.Context, uint8, []byte) ([]byte, error) {
			time.Sleep(time.Second)
			return nil, kv.ErrNotReady
		})
		g, _ := openFollower(t, Timing{Heartbeat: time.Minute, Election: time.Minute, Lease: time.Minute, Commit: time.Minute})
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2.1"), Addr: []byte(leader.Addr())}
		g.config.Transport.Repeat(&raft.AppendEntriesRequest{RPCHeader: header, Term: 100})
		sent, unsent := setProposal("a", "1"), setProposal("a", "2")
		g.Forwarder().Propose(sent)
		synctest.Wait()
		leader.Close()
		sent.Wait()
		g.Forwarder().Propose(unsent)
		unsent.Wait()
		if !sent.failure.Uncertain() || unsent.failure != kv.ErrNoLeader {
			t.Errorf("the request that has arrived: %q; the one without a connection: %q", sent.failure, unsent.failure)
		}
	})
}
