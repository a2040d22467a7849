package group

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
)

// This file has the read index of a follower, and the leader's side of that call.
//
// A read needs a quorum of voters that were in the leader's term after the read began: then no later leader existed when it
// began (acks.go). The request has the follower's term, so with three voters the follower and the leader are such a quorum,
// and the read takes one round trip. In all other cases the leader makes a round of its own (readindex.go).
//
// Invariants:
//
//   - The follower reads its term after all reads that share the request have begun. Raft raises the term before it votes.
//   - That term confirms only its own request, and never enters acks: a delayed request says nothing about later reads.
//   - The returned index covers every write that was acknowledged or read, on any replica, before those reads began.

// readRequest is a follower's request for a read index. Only CallReadInTerm has the term and the replica.
type readRequest struct {
	applied, term uint64
	replica       raft.ServerID // not the node, which forgets its votes when it loses its disk
}

func (r readRequest) encode(call uint8, group uint32) []byte {
	payload := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, group), r.applied)
	if call == CallReadInTerm {
		payload = append(binary.BigEndian.AppendUint64(payload, r.term), r.replica...)
	}
	return payload
}

// decodeReadRequest decodes the payload after the group.
func decodeReadRequest(call uint8, payload []byte) (r readRequest, err error) {
	switch {
	case call == CallReadInTerm && len(payload) > 16:
		r.term, r.replica = binary.BigEndian.Uint64(payload[8:]), raft.ServerID(payload[16:])
	case call == CallReadInTerm || len(payload) != 8:
		return r, fmt.Errorf("read index: call %d cannot have %d bytes after the group", call, len(payload))
	}
	r.applied = binary.BigEndian.Uint64(payload)
	return r, nil
}

// confirmFollower is a follower's round: the leader tells which index to wait
// for, and what time it is.
func (g *Group) confirmFollower(ctx context.Context) kv.ReplyError {
	start := time.Now()
	index, err := g.askLeader(ctx)
	if err != nil {
		if reply, ok := errors.AsType[kv.ReplyError](err); ok {
			return reply
		}
		return kv.ErrNoLeader
	}
	if err := g.fsm.WaitApplied(ctx, index); err != nil {
		return kv.ErrNotReady
	}
	g.sync.confirmed.Store(&start)
	return ""
}

// serveReadIndex answers a follower's request. Entries after the index that it returns have changed nothing.
func (g *Group) serveReadIndex(ctx context.Context, call uint8, payload []byte) ([]byte, error) {
	request, err := decodeReadRequest(call, payload)
	if err != nil {
		return nil, err
	}
	if err := g.confirmRequest(ctx, request); err != nil {
		return nil, err
	}
	notified := g.wasAskedLately()
	g.asked.Store(time.Now().UnixNano())
	index := g.fsm.LastEffect()
	switch {
	case index <= request.applied:
	case notified:
		g.publishIfIdle()
	default:
		g.Publish()
	}
	answer := binary.BigEndian.AppendUint64(nil, index)
	if call != CallReadIndex {
		answer = binary.BigEndian.AppendUint64(answer, uint64(g.now().UnixMilli()))
	}
	return answer, nil
}

// confirmRequest returns nil when the leader's state has every write that the reads of a request must see.
func (g *Group) confirmRequest(ctx context.Context, r readRequest) error {
	start := time.Now()
	term := g.serving.Load()
	if term == 0 {
		return g.whyNotServing()
	}
	commit := g.commitIndex()
	// The leader's own term is checked last, so that the commit index and the voters are those of that term.
	if r.term != term || !g.isQuorumWith(r.replica) || g.hasLeftTerm(term) {
		return g.ReadIndex(ctx, Linearizable)
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if err := g.expireForRead(ctx); err != "" {
		return err
	}
	if g.fsm.WaitApplied(ctx, commit) != nil { // another follower may have applied more than the leader
		return kv.ErrNoQuorum
	}
	if observe := g.config.Observe.ReadRound; observe != nil {
		observe(time.Since(start))
	}
	return nil
}

// isQuorumWith reports whether this replica and the given one are a quorum of the latest configuration.
func (g *Group) isQuorumWith(replica raft.ServerID) bool {
	voters, votes := g.voters(), 0
	for _, id := range voters {
		if id == g.config.Replica || id == replica {
			votes++
		}
	}
	return votes > len(voters)/2
}

// promptLag is how long a Prompt read waits for the follower's state, beyond two round trips to the leader.
const promptLag = 20 * time.Millisecond

// confirmPromptly is confirmFollower for a Prompt read. After a failure it fails at once until the replica has the index
// that it has missed.
func (g *Group) confirmPromptly(ctx context.Context) error {
	if g.fsm.Applied() < g.missed.Load() {
		return kv.ErrNotReady
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	start := time.Now()
	index, err := g.askLeader(ctx)
	if err != nil {
		return kv.ErrNoLeader
	}
	ctx, cancel = context.WithTimeout(ctx, promptLag+2*time.Since(start))
	defer cancel()
	if g.fsm.WaitApplied(ctx, index) != nil {
		g.missed.Store(index)
		return kv.ErrNotReady
	}
	return nil
}

// groupTime is a group's time as its leader has told it, and when that was.
type groupTime struct{ told, at time.Time }

// readCalls are the calls for a read index, newest first. Leaders of earlier releases know only the later ones.
var readCalls = []uint8{CallReadInTerm, CallReadNow, CallReadIndex}

// olderLeader has those of readCalls that the leader of a term knows.
type olderLeader struct {
	term  uint64
	calls []uint8
}

// askLeader returns the index to wait for.
func (g *Group) askLeader(ctx context.Context) (index uint64, err error) {
	request := readRequest{applied: g.fsm.Applied(), term: g.raft.CurrentTerm(), replica: g.config.Replica}
	if g.config.Transport.Node().Intercepts(transport.Heartbeats, shard.NodeOf(g.Leader()), g.config.ID) {
		request.term = 0 // the term replaces a heartbeat's reply, so it must not bypass an injected fault of heartbeats
	}
	calls := readCalls
	if older := g.olderLeader.Load(); older != nil && older.term == request.term {
		calls = older.calls
	}
	for i, call := range calls {
		index, err = g.askIndex(ctx, call, request)
		if err == nil && i > 0 {
			g.olderLeader.Store(&olderLeader{request.term, calls[i:]})
		}
		if _, unknown := errors.AsType[transport.RemoteError](err); !unknown {
			break
		}
	}
	return index, err
}

// askIndex makes one of readCalls, and notes the group's time if the answer has it.
func (g *Group) askIndex(ctx context.Context, call uint8, request readRequest) (uint64, error) {
	peer := string(g.LeaderPeer())
	if peer == "" {
		return 0, kv.ErrNoLeader
	}
	answer, err := g.config.Transport.Node().Call(ctx, peer, call, request.encode(call, g.config.ID))
	switch {
	case err != nil:
		return 0, err
	case call != CallReadIndex && len(answer) == 16:
		g.time.Store(&groupTime{time.UnixMilli(int64(binary.BigEndian.Uint64(answer[8:]))), time.Now()})
	case call != CallReadIndex || len(answer) != 8:
		return 0, fmt.Errorf("read index from %s: the answer to call %d cannot have %d bytes", peer, call, len(answer))
	}
	return binary.BigEndian.Uint64(answer), nil
}
