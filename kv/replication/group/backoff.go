package group

import (
	"sync"
	"time"

	"raftkv/kv/replication/transport"
)

// An election needs up to four durable writes in a row: the term and the vote, on the candidate and then on a voter. No fixed timeout
// suits all disks, so after each election that fails the timeouts double, or grow at once to the time of four writes.
//
// Invariants:
//
//   - An election has failed if its term ends without a known leader. Pre-votes begin no term, so isolation changes nothing.
//   - The loss of a leader is noticed after the usual time, whatever has failed before.
//   - A leader resets the timeouts only after it has lasted for one of them. An earlier candidate may still depose it.
//   - Only raft's two timeouts grow. All other times derive from Timing, and safety depends on none.

// maxElectionTimeout caps the growth. Raft waits up to twice as long, which bounds the delay after a long fault has healed.
const maxElectionTimeout = transport.VoteTimeout / 2

const writesPerElection = 4

// electionBackoff follows the elections that a replica sees, as a candidate or as a voter.
type electionBackoff struct {
	mu       sync.Mutex
	term     uint64 // the last that has begun since the replica was opened
	ledTerm  uint64 // the last with a known leader
	ledSince time.Time

	current time.Duration // the grown timeout; 0: no election has failed
	next    time.Duration // applies if the election of term fails
}

// termBegins notes a new term, and how long it took to store it.
func (b *electionBackoff) termBegins(t Timing, term uint64, write time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.term > b.ledTerm {
		b.current = b.next
	}
	b.term, b.next = term, min(max(2*t.Election, 2*b.current, writesPerElection*write), maxElectionTimeout)
}

// leaderSeen notes that a term has a leader now.
func (b *electionBackoff) leaderSeen(term uint64, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case term > b.ledTerm:
		b.ledTerm, b.ledSince = term, now
	case term == b.ledTerm && term >= b.term && now.Sub(b.ledSince) >= b.current:
		b.current = 0
	}
}

// timeouts returns the values for raft's configuration.
func (b *electionBackoff) timeouts(t Timing) (heartbeat, election time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.term <= b.ledTerm {
		return t.Heartbeat, max(t.Election, b.current)
	}
	// A voter waits for the winner of this election. Raft reads the election timeout before a pre-vote, so it is for the next
	// election, which takes place only if this one fails.
	return max(t.Heartbeat, b.current), max(t.Election, b.next)
}
