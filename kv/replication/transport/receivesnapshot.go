package transport

import (
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Raft copies a snapshot from the network inside its main loop, and answers no candidate meanwhile.
//
// Invariants:
//
//   - A transfer ends when a candidate asks for a vote and no leader has been heard for leaderSilence. Bytes that still arrive
//     prove nothing, because buffers hold megabytes.
//   - The sender's own candidacy ends a transfer only if no bytes arrive either: as the winner it would just begin again.
//   - A transfer may itself delay the heartbeats. So the allowed silence doubles after each abort, until a newer snapshot shows
//     that the group commits without this replica. A snapshot that the quorum needs thus arrives in the end.
//   - Without a candidate, a transfer may be as slow as snapshotStall allows.

// leaderSilence is far above an election timeout, because heartbeats may share a slow link with the snapshot.
const leaderSilence = 3 * time.Second

// maxTransfers is how many transfers count as progress. A replica that needs more will not catch up.
const maxTransfers = 5

// incomingSnapshots has the transfers to a replica. All but one wait for lockLog.
type incomingSnapshots struct {
	mu          sync.Mutex
	active      []*snapshotReader
	begun       int
	leaderHeard time.Time // by a heartbeat, or by the start of a transfer

	newest  uint64        // the highest index of a snapshot so far
	silence time.Duration // allowed for the next transfer, if it is above leaderSilence
}

// snapshotReader reads a transfer, and fails if nothing comes for snapshotStall.
type snapshotReader struct {
	nc       net.Conn
	r        io.Reader
	sender   string        // a node
	silence  time.Duration // after which a candidate ends the transfer
	lastRead atomic.Pointer[time.Time]
}

func (in *snapshotReader) Read(b []byte) (int, error) {
	now := time.Now()
	in.lastRead.Store(&now)
	_ = in.nc.SetReadDeadline(now.Add(snapshotStall)) // if it is closed, the read fails
	return in.r.Read(b)
}

func (s *incomingSnapshots) begin(nc net.Conn, r io.Reader, sender string, index uint64) *snapshotReader {
	s.mu.Lock()
	defer s.mu.Unlock()
	if index > s.newest {
		s.newest, s.silence = index, 0
	}
	in := &snapshotReader{nc: nc, r: r, sender: sender, silence: max(s.silence, leaderSilence)}
	s.active, s.leaderHeard = append(s.active, in), time.Now()
	s.begun++
	return in
}

func (s *incomingSnapshots) end(in *snapshotReader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.active = slices.DeleteFunc(s.active, func(other *snapshotReader) bool { return other == in })
}

func (s *incomingSnapshots) heartbeat() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.active) > 0 {
		s.leaderHeard = time.Now()
	}
}

// abortFor returns the transfers that the caller must close for a candidate on some node.
func (s *incomingSnapshots) abortFor(candidate string) (aborted []*snapshotReader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, in := range s.active {
		silent := time.Since(s.leaderHeard)
		if read := in.lastRead.Load(); read != nil && in.sender == candidate {
			silent = min(silent, time.Since(*read))
		}
		if silent >= in.silence {
			aborted, s.silence = append(aborted, in), 2*in.silence
		}
	}
	return aborted
}

// candidateAsks is called when a request for a vote or pre-vote arrives, before it waits in the group's queue.
func (s *serverConn) candidateAsks(group uint32) {
	if g := s.t.group(group); g != nil {
		for _, in := range g.snapshots.abortFor(s.peer) {
			s.wait.Go(func() { in.nc.Close() }) // TLS writes while it closes
		}
	}
}

// Installing reports whether the replica receives or loads a snapshot. One that hangs ceases to count after installTimeout.
func (g *Group) Installing() bool {
	s := &g.snapshots
	s.mu.Lock()
	defer s.mu.Unlock()
	moving := slices.ContainsFunc(s.active, func(in *snapshotReader) bool {
		at := in.lastRead.Load()
		return at != nil && time.Since(*at) < installTimeout
	})
	return s.begun <= maxTransfers && moving
}

// snapshot executes an InstallSnapshot, whose data follows its frame. The connection must end afterwards, because
// data that raft has not read would be taken for a frame.
func (s *serverConn) snapshot(f frame) {
	g := s.t.group(f.group)
	if g == nil {
		s.respond(f)(nil, s.noReplica(f.group))
		return
	}
	if !s.admit(Snapshots, f) {
		return
	}
	var index uint64
	_, command, _, _ := decodeRequest(f.method, f.payload) // execute reports the error
	if args, ok := command.(*raft.InstallSnapshotRequest); ok {
		index = args.LastLogIndex
	}
	in := g.snapshots.begin(s.nc, s.r, s.peer, index)
	data := &chunkReader{r: in, failed: func(err error) { s.t.complain(s.nc, err) }}
	payload, err := g.execute(s.ctx, s.peer, f, data)
	g.snapshots.end(in)
	s.nc.SetReadDeadline(time.Time{})
	s.respond(f)(payload, err)
}
