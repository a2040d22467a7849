package transport

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"
)

// Faults injects faults that depend on the meaning of Raft's messages. Its methods may be called from any goroutine.
type Faults interface {
	// AffectsMessages reports whether requests must pass Intercept. It does not block.
	AffectsMessages() bool
	// Intercept decides about a request that has arrived. If released is not nil, the request waits until that channel is
	// closed, and Intercept is asked again.
	Intercept(m Message, from string, group uint32) (discard bool, released <-chan struct{})
	// Reach is called at a named step. It may block, or end the process.
	Reach(step string, group uint32)
}

// Message is a kind of Raft request.
type Message string

// The kinds of requests.
const (
	Heartbeats Message = "heartbeats"
	Entries    Message = "entries"     // any append that is no heartbeat, also one that only carries the commit index
	NewEntries Message = "new-entries" // an append with an entry of the sender's own term
	PreVotes   Message = "pre-votes"
	Votes      Message = "votes"
	Handovers  Message = "handovers" // TimeoutNow
	Snapshots  Message = "snapshots"
)

// Steps of an election, for Faults.Reach.
const (
	StepVoted   = "voted"   // the vote is on disk, and the reply has not left
	StepElected = "elected" // the new leader has sent nothing yet
)

// maxHeld bounds the requests of one connection that faults hold back. Further ones are discarded.
const maxHeld = 256

const errDiscarded = RemoteError("injected fault: the message was discarded")

func (t *Transport) affectsMessages() bool {
	return t.opts.Faults != nil && t.opts.Faults.AffectsMessages()
}

// Reach passes a named step of the replica on to the node's faults.
func (g *Group) Reach(step string) {
	if g.t.opts.Faults != nil {
		g.t.opts.Faults.Reach(step, g.id)
	}
}

// announce precedes each append. No append of a term leaves until one call of Reach has returned.
func (g *Group) announce(term uint64) {
	if g.t.opts.Faults != nil && g.announced.Load() < term {
		g.Reach(StepElected)
		g.announced.Store(term)
	}
}

// Campaign starts an election without a pre-vote, as a handover does. The replica must be a voter that does not lead.
func (g *Group) Campaign() {
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(g.replica), Addr: []byte(g.LocalAddr())}
	g.submit(raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header}})
}

// PreVoteTerm returns the term for which the replica has last requested pre-votes, or 0.
func (g *Group) PreVoteTerm() uint64 { return g.preVoteTerm.Load() }

// parts is split. While faults look at messages, the entries of earlier terms also travel apart from the leader's own.
func (g *Group) parts(args *raft.AppendEntriesRequest) []*raft.AppendEntriesRequest {
	if !g.t.affectsMessages() {
		return split(args)
	}
	at := slices.IndexFunc(args.Entries, func(e *raft.Log) bool { return e.Term == args.Term })
	if at <= 0 {
		return split(args)
	}
	earlier, own, last := *args, *args, args.Entries[at-1]
	earlier.Entries = args.Entries[:at:at]
	own.Entries, own.PrevLogEntry, own.PrevLogTerm = args.Entries[at:], last.Index, last.Term
	return append(split(&earlier), split(&own)...)
}

// probe follows an append that has failed, and usually returns its error. If a fault has discarded it, an empty append
// finds out whether the logs match. Otherwise a leader whose own entries never arrive would not go back to earlier ones.
func (g *Group) probe(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
	failed error,
) error {
	if !errors.Is(failed, errDiscarded) {
		return failed
	}
	empty := *args
	empty.Entries, empty.LeaderCommitIndex = nil, 0
	if g.appendPart(id, target, &empty, resp) != nil || resp.Success {
		return failed
	}
	return nil
}

// messageOf returns the kind of a Raft request, or "".
func messageOf(f frame) Message {
	if f.method == methodCall || f.method == methodBeats {
		return ""
	}
	_, command, _, _ := decodeRequest(f.method, f.payload) // execute reports the error
	switch a := command.(type) {
	case *raft.AppendEntriesRequest:
		if isHeartbeat(a) {
			return Heartbeats
		}
		if n := len(a.Entries); n > 0 && a.Entries[n-1].Term == a.Term {
			return NewEntries
		}
		return Entries
	case *raft.RequestPreVoteRequest:
		return PreVotes
	case *raft.RequestVoteRequest:
		return Votes
	case *raft.TimeoutNowRequest:
		return Handovers
	case *raft.InstallSnapshotRequest:
		return Snapshots
	}
	return ""
}

// hit reports whether a fault holds or discards such a request now.
func (s *serverConn) hit(m Message, group uint32) bool { return s.t.Intercepts(m, s.peer, group) }

// Intercepts reports whether a fault now holds or discards such a request from the given node to this one.
func (t *Transport) Intercepts(m Message, from string, group uint32) bool {
	if m == "" || !t.affectsMessages() {
		return false
	}
	discard, released := t.opts.Faults.Intercept(m, from, group)
	return discard || released != nil
}

// admit waits while faults hold a request. It returns false if the request must not be executed, and has then answered it.
func (s *serverConn) admit(m Message, f frame) bool {
	for s.t.affectsMessages() {
		discard, released := s.t.opts.Faults.Intercept(m, s.peer, f.group)
		if discard {
			watchDiscarded(s.peer, f)
			s.respond(f)(nil, errDiscarded)
			return false
		}
		if released == nil {
			break
		}
		select {
		case <-released:
		case <-s.ctx.Done():
			return false
		}
	}
	return true
}

// intercept reports whether a fault has taken a request from the connection's goroutine. Held requests of one kind and
// group keep their order, and all others overtake them.
func (s *serverConn) intercept(f frame) bool {
	if !s.t.affectsMessages() || f.method == methodSnapshot { // a snapshot waits on its own connection
		return false
	}
	m := messageOf(f)
	if !s.hit(m, f.group) {
		return false
	}
	if s.holding.Load() >= maxHeld {
		s.respond(f)(nil, errDiscarded)
		return true
	}
	if s.lastHeld == nil {
		s.lastHeld = make(map[heldKey]chan struct{})
	}
	key := heldKey{m, f.group}
	queue, previous, done := s.queue(f.group), s.lastHeld[key], make(chan struct{})
	s.lastHeld[key] = done
	s.holding.Add(1)
	s.wait.Go(func() {
		defer close(done)
		defer s.holding.Add(-1)
		if previous != nil {
			<-previous
		}
		if s.admit(m, f) {
			select { // it waits for room: a fault releases many requests at once
			case queue.frames <- f:
				queue.bytes.Add(int64(len(f.payload)))
			case <-s.ctx.Done():
			}
		}
	})
	return true
}

type heldKey struct {
	message Message
	group   uint32
}
