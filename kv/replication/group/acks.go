package group

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/eventlog"
)

// acks remembers, for each peer, when the newest AppendEntries was sent that
// the peer has answered in the leader's term. From that follows until when
// leadership is confirmed: if a quorum of voters answered, in term T, requests
// sent at or after t, then at t no later term had a leader whose writes could
// be missing from a read of term T.
//
// raft's own VerifyLeader does not give that: a heartbeat sent before the read
// can satisfy it, and it counts non-voters.
type acks struct {
	mu    sync.Mutex
	self  raft.ServerID
	peers map[raft.ServerID]ack
	moved chan struct{} // closed and replaced when an ack comes in, or by wake; nil if nobody waits
}

type ack struct {
	term   uint64
	sent   time.Time
	match  uint64        // last index known to be in the peer's log
	heard  time.Time     // when the answer came
	stored time.Time     // when match has grown last
	took   time.Duration // from sending the entry match to its answer
}

func newAcks(self raft.ServerID) *acks {
	return &acks{self: self, peers: make(map[raft.ServerID]ack)}
}

// record notes that peer answered, in the same term, a request sent at sent.
// match is the peer's last replicated index if the answer tells it, else 0.
// It returns the time since the peer's previous answer.
func (a *acks) record(peer raft.ServerID, term uint64, sent time.Time, match uint64) (silence time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.peers[peer]
	if term < p.term {
		return 0
	}
	if term > p.term {
		p = ack{term: term}
	}
	if sent.After(p.sent) {
		p.sent = sent
	}
	now := time.Now()
	silence, p.heard = now.Sub(p.heard), now
	if match > p.match {
		p.match, p.stored, p.took = match, p.heard, p.heard.Sub(sent)
	}
	a.peers[peer] = p
	a.tell()
	return silence
}

// acknowledged is the transport's AckFunc.
func (g *Group) acknowledged(peer raft.ServerID, term uint64, sent time.Time, match uint64) {
	if g.acks.record(peer, term, sent, match) > g.config.Timing.Lease { // raft has logged the loss of contact, and must log the next one
		eventlog.ResetBackoff(g.config.RaftLog)
	}
	if r := g.running.Load(); r != nil {
		g.logEnds.sample(r)
	}
}

// wake makes those who wait for acks look again, because what they wait for may be over.
func (a *acks) wake() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tell()
}

// tell must be called with mu held.
func (a *acks) tell() {
	if a.moved != nil {
		close(a.moved)
		a.moved = nil
	}
}

// confirmed returns the newest time at which leadership of term is known to
// have held, and a channel that closes when that may have changed. Answers of
// others than voters do not count; now stands for the leader's own vote.
func (a *acks) confirmed(term uint64, voters []raft.ServerID, now time.Time) (time.Time, <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.moved == nil {
		a.moved = make(chan struct{})
	}
	var sent [16]time.Time
	times := sent[:0]
	for _, v := range voters {
		switch p := a.peers[v]; {
		case v == a.self:
			times = append(times, now)
		case p.term == term:
			times = append(times, p.sent)
		default:
			times = append(times, time.Time{})
		}
	}
	if len(times) == 0 {
		return time.Time{}, a.moved
	}
	slices.SortFunc(times, time.Time.Compare)
	// With the times ascending, a quorum (n/2+1) acked at or after this one.
	return times[len(times)-(len(times)/2+1)], a.moved
}

// promptest returns as many voters as a leader needs for a quorum beside itself:
// those that were heard of last. Asking the others too would cost as much again
// and bring nothing. If one of them has just died, raft's own heartbeats, which
// go to all, confirm the round some milliseconds later, and the next round asks
// another one.
func (a *acks) promptest(servers []raft.Server) []raft.Server {
	a.mu.Lock()
	defer a.mu.Unlock()
	voters := 0
	var others []raft.Server
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if s.ID != a.self {
			others = append(others, s)
		}
	}
	slices.SortFunc(others, func(x, y raft.Server) int { return a.peers[y.ID].heard.Compare(a.peers[x.ID].heard) })
	return others[:min(voters/2, len(others))]
}

// match returns the last index known to be in peer's log in term, and when the
// peer was last heard of.
func (a *acks) match(peer raft.ServerID, term uint64) (index uint64, heard time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if p := a.peers[peer]; p.term == term {
		return p.match, p.heard
	}
	return 0, time.Time{}
}

// of returns the record of a peer, whatever its term.
func (a *acks) of(peer raft.ServerID) ack {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.peers[peer]
}

// await waits until peer's log is known to reach index in term, for patience at most, and tells
// whether it does.
func (a *acks) await(peer raft.ServerID, term, index uint64, patience time.Duration) bool {
	timer := time.NewTimer(patience)
	defer timer.Stop()
	for {
		a.mu.Lock()
		if a.moved == nil {
			a.moved = make(chan struct{})
		}
		p, moved := a.peers[peer], a.moved
		a.mu.Unlock()
		if p.term == term && p.match >= index {
			return true
		}
		select {
		case <-moved:
		case <-timer.C:
			return false
		}
	}
}
