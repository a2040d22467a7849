package group

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"raftkv/kv"
	"raftkv/kv/replication/transport"
)

// This file has the read index of a follower, and the leader's side of that call. Invariant: the leader answers only after
// a round of its own (readindex.go), with an index that covers every write acknowledged before the call.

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
func (g *Group) serveReadIndex(ctx context.Context, applied []byte) ([]byte, error) {
	if len(applied) != 8 {
		return nil, errors.New("read index: 8 bytes expected after the group")
	}
	if g.serving.Load() == 0 {
		return nil, g.whyNotServing()
	}
	if err := g.ReadIndex(ctx, Linearizable); err != nil {
		return nil, err
	}
	notified := g.wasAskedLately()
	g.asked.Store(time.Now().UnixNano())
	index := g.fsm.LastEffect()
	switch {
	case index <= binary.BigEndian.Uint64(applied):
	case notified:
		g.publishIfIdle()
	default:
		g.Publish()
	}
	return binary.BigEndian.AppendUint64(nil, index), nil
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

// askLeader returns the index to wait for, and notes the group's time. Leaders of older releases do not
// tell that.
func (g *Group) askLeader(ctx context.Context) (index uint64, err error) {
	node, peer, applied, term := g.config.Transport.Node(), string(g.LeaderPeer()), g.fsm.Applied(), g.raft.CurrentTerm()
	if g.timeless.Load() != term {
		index, ms, err := askIndex(ctx, node, peer, CallReadNow, g.config.ID, applied)
		if err == nil {
			g.time.Store(&groupTime{time.UnixMilli(int64(ms)), time.Now()})
		}
		if _, older := errors.AsType[transport.RemoteError](err); !older {
			return index, err
		}
	}
	if index, err = AskReadIndex(ctx, node, peer, g.config.ID, applied); err == nil {
		g.timeless.Store(term)
	}
	return index, err
}

// AskReadIndex asks the leader at peer which index of a group a replica has to wait for that has
// applied up to applied.
func AskReadIndex(ctx context.Context, node *transport.Transport, peer string, group uint32, applied uint64) (uint64, error) {
	index, _, err := askIndex(ctx, node, peer, CallReadIndex, group, applied)
	return index, err
}

// askIndex returns the index, and behind it the time if the call is one that tells it.
func askIndex(
	ctx context.Context, node *transport.Transport, peer string, call uint8, group uint32, applied uint64,
) (index, ms uint64, err error) {
	if peer == "" {
		return 0, 0, kv.ErrNoLeader
	}
	request := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, group), applied)
	answer, err := node.Call(ctx, peer, call, request)
	if err != nil {
		return 0, 0, err
	}
	want := 8
	if call == CallReadNow {
		want = 16
	}
	if len(answer) != want {
		return 0, 0, fmt.Errorf("read index from %s: %d bytes instead of %d", peer, len(answer), want)
	}
	if call == CallReadNow {
		ms = binary.BigEndian.Uint64(answer[8:])
	}
	return binary.BigEndian.Uint64(answer), ms, nil
}
