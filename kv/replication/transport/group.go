package transport

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
	"raftkv/kv/platform/timing"
)

// reconnectWait is how long an append waits for a peer that cannot be reached.
// If it failed at once, raft would wait longer after each failure, up to 10 s,
// and a node that comes back would hear nothing for as long.
const reconnectWait = time.Minute

// Group is the transport of one replica, as raft wants it.
type Group struct {
	t       *Transport
	id      uint32
	replica raft.ServerID
	consume chan raft.RPC
	ctx     context.Context
	cancel  context.CancelFunc
	onAck   atomic.Pointer[AckFunc]
	onVote  atomic.Pointer[func(time.Duration)]
	onBeat  atomic.Pointer[func()]
	leads   atomic.Pointer[func(term uint64) bool]
	term    atomic.Pointer[func() uint64]
	receive atomic.Pointer[ReceiveFunc]
	install atomic.Pointer[InstallFunc]
	send    atomic.Pointer[SendFunc]
	backlog atomic.Pointer[BacklogFunc]
	voters  atomic.Pointer[func() []raft.ServerID]
	silent  atomic.Pointer[func() raft.ServerAddress]
	short   atomic.Pointer[ShortCut]
	disk    Disk
	clock   Clock // nil: clocks are not told
	loading loadingState
	merged  atomic.Uint64 // see MergedAppends

	appendLimits appendLimits

	snapshots incomingSnapshots
	logLock   chan struct{} // see lockLog

	admitted  chan struct{} // closed by Admit
	admitOnce sync.Once

	announced      atomic.Uint64             // the last term in which this replica has passed StepElected
	preVoteTerm    atomic.Uint64             // see PreVoteTerm
	preVoteGranted atomic.Pointer[time.Time] // see PreVoteGranted
	abstainsUntil  atomic.Pointer[time.Time] // see Abstain

	// Guarded by t.beats.mu.
	beaters  map[raft.ServerID]*beater
	asked    bool      // raft was asked to beat, and no loop has come back since
	askAfter time.Time // it is not asked before

	mu               sync.Mutex
	heartbeatHandler func(raft.RPC)
}

var (
	_ raft.Transport   = (*Group)(nil)
	_ raft.WithPreVote = (*Group)(nil)
	_ raft.WithClose   = (*Group)(nil)
)

func newGroup(t *Transport, id uint32, replica raft.ServerID) *Group {
	g := &Group{t: t, id: id, replica: replica, consume: make(chan raft.RPC, queued), beaters: make(map[raft.ServerID]*beater)}
	g.admitted, g.logLock = make(chan struct{}), make(chan struct{}, 1)
	g.ctx, g.cancel = context.WithCancel(t.ctx)
	return g
}

// Close takes the replica off the network. What is under way fails.
func (g *Group) Close() error {
	g.cancel()
	g.t.removeGroup(g)
	return nil
}

// Consumer returns the requests of other replicas.
func (g *Group) Consumer() <-chan raft.RPC { return g.consume }

// LocalAddr returns the address that other replicas send to.
func (g *Group) LocalAddr() raft.ServerAddress { return raft.ServerAddress(g.t.opts.Addr) }

// Node returns the node's transport, which carries calls.
func (g *Group) Node() *Transport { return g.t }

// Pulse returns what this node's heartbeats leave at.
func (g *Group) Pulse() *timing.Pulse { return g.t.opts.Pulse }

// SetHeartbeatHandler sets the short cut for heartbeats past raft's main loop.
func (g *Group) SetHeartbeatHandler(fn func(raft.RPC)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.heartbeatHandler = fn
}

// AppendEntries sends entries, or a heartbeat, and waits for the answer.
func (g *Group) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if err := g.appendEntries(id, target, args, resp); err != nil {
		return err
	}
	return g.checkAnswerTerm(args.Term, resp.Term)
}

func (g *Group) appendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse,
) error {
	probe.Claim(probe.LeaderOfTerm, g.id, args.Term, string(g.replica))
	g.announce(args.Term)
	if isHeartbeat(args) {
		return g.beat(id, target, args, resp)
	}
	g.extend(id, args)
	if err := g.beforeSend(id, args); err != nil {
		return err
	}
	for i, part := range g.parts(args) {
		answer := resp
		if i > 0 {
			answer = new(raft.AppendEntriesResponse)
		}
		if err := g.appendPart(id, target, part, answer); err != nil {
			if i == 0 {
				return g.probe(id, target, part, resp, err)
			}
			// Raft goes on behind the entries that args has when this returns. Those before
			// have arrived.
			args.Entries = args.Entries[:part.PrevLogEntry-args.PrevLogEntry]
			return nil
		}
		if *resp = *answer; !resp.Success {
			return nil
		}
	}
	return nil
}

// appendPart sends entries and waits for the answer.
func (g *Group) appendPart(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	ctx, cancel := context.WithTimeout(g.ctx, reconnectWait)
	defer cancel()
	connect := func() (*clientConn, error) { return g.awaitConn(ctx, id, target) }
	tried := false
	return repeat(maxTries, connect, func(c *clientConn) error {
		if tried {
			if err := g.beforeSend(id, args); err != nil {
				return err
			}
		}
		tried = true
		return g.appendOn(c, id, args, resp)
	})
}

// appendOn is one try of appendPart.
func (g *Group) appendOn(c *clientConn, id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	sent := time.Now()
	honest := g.honest(args)
	x := g.appendExchange(c, id, honest)
	encode := func(dst []byte, out *frameWriter) []byte { return g.encodeAppend(dst, out, id, honest) }
	if err := c.startWhen(g.ctx, true, x, methodAppend, g.id, encode); err != nil {
		return err
	}
	return g.finishAppend(x, id, sent, args, resp)
}

func (g *Group) finishAppend(x *exchange, id raft.ServerID, sent time.Time, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse,
) error {
	payload, err := x.waitWhileMoving(g.ctx, bulkTimeout)
	if err == nil {
		err = g.appendAnswer(id, sent, payload, resp)
	}
	g.appendLimits.observe(id, args, err == nil && resp.Success, time.Since(sent))
	g.traceAppendReturned(x.id, id, x.traced, sent, args, resp, err)
	if err != nil {
		return err
	}
	g.acknowledge(id, sent, args, resp)
	return nil
}

// Confirm sends a heartbeat of term to each of the peers, without waiting, be it for one that takes
// nothing: the answers come to OnAck. It is what raft's VerifyLeader makes raft send, on a
// shorter way. Whoever calls it must have led in term: then the heartbeat says
// nothing that raft has not said itself, even if leadership has ended since.
func (g *Group) Confirm(peers []raft.Server, term uint64) {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(g.replica), Addr: []byte(g.LocalAddr())}
	args := &raft.AppendEntriesRequest{RPCHeader: header, Term: term}
	for _, peer := range peers {
		if peer.ID == g.replica {
			continue
		}
		c := g.peer(peer.ID, peer.Address).urgent.live()
		if c != nil && errors.Is(g.confirm(c, peer.ID, args, false), errBusy) {
			c.sendBehind(func() { _ = g.confirm(c, peer.ID, args, true) })
		}
	}
}

// confirm sends a heartbeat over a connection. An error other than errBusy is that of a broken
// connection: the first heartbeat on the next one then confirms the read.
func (g *Group) confirm(c *clientConn, to raft.ServerID, args *raft.AppendEntriesRequest, patient bool) error {
	sent := time.Now()
	x := &exchange{conn: c, answered: func(payload []byte, err error) {
		var resp raft.AppendEntriesResponse
		if err == nil && g.appendAnswer(to, sent, payload, &resp) == nil {
			g.acknowledge(to, sent, args, &resp)
		}
	}}
	return c.startWhen(context.Background(), patient, x, methodAppend, g.id, func(dst []byte, _ *frameWriter) []byte { return encodeAppend(dst, to, args) })
}

func (g *Group) acknowledge(id raft.ServerID, sent time.Time, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) {
	fn := g.onAck.Load()
	if fn == nil || resp.Term != args.Term {
		return
	}
	var match uint64
	if resp.Success && !isHeartbeat(args) {
		match = args.PrevLogEntry + uint64(len(args.Entries))
	}
	if probe.Enabled && WatchAck != nil {
		WatchAck(g.id, id, args.Term, sent)
	}
	(*fn)(id, args.Term, sent, match)
}

// isHeartbeat tells what raft sends to show that it leads; see its
// processHeartbeat.
func isHeartbeat(a *raft.AppendEntriesRequest) bool {
	return a.Term != 0 && len(a.Entries) == 0 && a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && a.LeaderCommitIndex == 0
}

// roundTrip sends a small request and waits for its answer. The timeout is for all tries together.
func (g *Group) roundTrip(id raft.ServerID, target raft.ServerAddress, timeout time.Duration, m method, args any, build func([]byte) []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(g.ctx, timeout)
	defer cancel()
	tries := maxTries
	if m == methodTimeoutNow { // a second copy would depose the leader that the first one has made
		tries = 1
	}
	return g.peer(id, target).urgent.request(ctx, tries, func(c *clientConn) ([]byte, error) {
		sent := time.Now()
		x := &exchange{conn: c, done: make(chan struct{}), sending: func(number uint64) { g.traceSent(number, id, time.Time{}, args) }}
		if err := c.start(x, m, g.id, build); err != nil {
			return nil, err
		}
		payload, err := x.wait(ctx)
		g.traceReturned(x.id, id, sent, args, payload, err)
		return payload, err
	})
}

// RequestVote asks for a vote.
func (g *Group) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	sent := time.Now()
	payload, err := g.roundTrip(id, target, VoteTimeout, methodVote, args, func(dst []byte) []byte { return encodeVote(dst, id, args) })
	if err != nil {
		return err
	}
	if answered := g.onVote.Load(); answered != nil {
		(*answered)(time.Since(sent))
	}
	return decodeVoteAnswer(payload, resp)
}

// RequestPreVote asks whether a vote would be given.
func (g *Group) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	g.preVoteTerm.Store(args.Term)
	if g.abstains() {
		*resp = raft.RequestPreVoteResponse{Term: args.Term}
		return nil
	}
	payload, err := g.roundTrip(id, target, VoteTimeout, methodPreVote, args, func(dst []byte) []byte { return encodePreVote(dst, id, args) })
	if err != nil {
		return err
	}
	return decodePreVoteAnswer(payload, resp)
}

// TimeoutNow makes a follower start an election, to hand leadership over. Raft takes
// no entries until it returns.
func (g *Group) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	payload, err := g.roundTrip(id, target, transferTimeout, methodTimeoutNow, args, func(dst []byte) []byte { return encodeTimeoutNow(dst, id, args) })
	if err != nil {
		return err
	}
	return decodeTimeoutNowAnswer(payload, resp)
}
