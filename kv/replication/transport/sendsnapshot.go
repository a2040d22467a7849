package transport

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
)

// snapshotStall is how long a snapshot's transfer may make no progress.
const snapshotStall = 30 * time.Second

// installTimeout bounds how long a follower may take to restore a snapshot that
// it has received.
const installTimeout = 10 * time.Minute

// InstallSnapshot streams a snapshot over a connection of its own.
func (g *Group) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	number, sent := g.t.numbers.Add(1), time.Now()
	g.traceSent(number, id, time.Time{}, args)
	watchRPC(RPCProgress{Phase: RPCSent, Group: g.id, Number: number, Peer: string(id), Request: args})
	payload, err := g.sendSnapshot(number, id, target, args, data)
	watchRPC(RPCProgress{Phase: RPCEnded, Group: g.id, Number: number})
	g.traceReturned(number, id, sent, args, payload, err)
	if err != nil {
		return err
	}
	if err := decodeSnapshotAnswer(payload, resp); err != nil {
		return err
	}
	if !resp.Success {
		return g.checkAnswerTerm(args.Term, resp.Term)
	}
	probe.Observe(probe.Event{Kind: probe.SentSnapshot, Group: g.id, Index: args.LastLogIndex, Term: args.Term, Text: string(id)})
	return nil
}

func (g *Group) sendSnapshot(number uint64, id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	data io.Reader,
) ([]byte, error) {
	// A slow disk may keep the other side from taking more for a while.
	addr, _ := g.t.locate(id, target)
	nc, _, err := g.t.dial(addr, false, writeTimeout)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(g.ctx, func() { nc.Close() })
	defer stop()
	defer nc.Close()
	head := appendFrame(nil, frame{kind: request, method: methodSnapshot, group: g.id, id: number}, func(dst []byte) []byte {
		return encodeSnapshot(dst, id, args)
	})
	nc.SetDeadline(time.Now().Add(snapshotStall))
	g.t.peer(addr).traffic.sent.Add(1)
	if _, err := nc.Write(head); err != nil {
		return nil, err
	}
	buf, chunk := make([]byte, chunkSize), make([]byte, 0, chunkHeader+chunkSize)
	for left := args.Size; left > 0; {
		if g.obsolete(id, args.Term) {
			return nil, raft.ErrLeadershipLost
		}
		n, err := io.ReadFull(data, buf[:min(int64(len(buf)), left)])
		if err != nil {
			return nil, fmt.Errorf("cannot read the snapshot: %w", err)
		}
		nc.SetDeadline(time.Now().Add(snapshotStall))
		if _, err := nc.Write(appendChunk(chunk, buf[:n])); err != nil {
			return nil, fmt.Errorf("cannot send the snapshot to %s: %w", id, err)
		}
		left -= int64(n)
	}
	nc.SetDeadline(time.Now().Add(installTimeout))
	f, err := readFrame(bufio.NewReader(nc))
	if err != nil {
		return nil, fmt.Errorf("%s did not acknowledge the snapshot: %w", id, err)
	}
	return f.result()
}

// obsolete reports whether a transfer of a term must end, because the next leader may need its receiver. A learner may finish,
// or each change of leader would start its copy again. A lost lease alone ends nothing: the transfer may have delayed the
// heartbeats itself, and the quorum may need its receiver.
func (g *Group) obsolete(to raft.ServerID, term uint64) bool {
	current, voters := g.term.Load(), g.voters.Load()
	return current != nil && voters != nil && (*current)() > term && slices.Contains((*voters)(), to)
}
