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
//   - Long timeouts need evidence of slow writes or slow votes. They would not help against lost messages, and delay the recovery.
//   - A term with a leader has the usual timeouts, and so has the first election after it.
//   - Only raft's two timeouts grow. All other times derive from Timing, and safety depends on none.

// maxElectionTimeout caps the growth. Raft waits up to twice as long, which bounds the delay after a long fault has healed.
const maxElectionTimeout = transport.VoteTimeout / 2

const writesPerElection = 4

// electionBackoff follows the elections that a replica sees, as a candidate or as a voter.
type electionBackoff struct {
	mu      sync.Mutex
	term    uint64 // the last that has begun since the replica was opened
	ledTerm uint64 // the last with a known leader

	// These are 0 while a leader is known.
	current     time.Duration // the grown timeout of the election of term
	next        time.Duration // applies if that election fails
	slowestVote time.Duration // from a request to its answer
}

// termBegins notes a new term, and how long it took to store it. If a scenario holds messages, only the disk counts.
func (b *electionBackoff) termBegins(t Timing, term uint64, write time.Duration, scripted bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.term = term
	if term <= b.ledTerm {
		return
	}
	b.current, b.next = b.next, writesPerElection*write
	if !scripted {
		useful := 2 * max(t.Election, writesPerElection*write, 2*b.slowestVote) // twice the need, so that votes seldom split
		b.next = max(b.next, min(2*max(t.Election, b.current), useful))
	}
	b.next = min(b.next, maxElectionTimeout)
}

func (b *electionBackoff) voteAnswered(took time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.slowestVote = max(b.slowestVote, took)
}

func (b *electionBackoff) leaderSeen(term uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ledTerm = max(b.ledTerm, term)
	if term >= b.term {
		b.current, b.next, b.slowestVote = 0, 0, 0
	}
}

// timeouts returns the values for raft's configuration. A voter waits for the winner of this election, half of whose writes are
// done by then. Raft reads the election timeout before a pre-vote, so that one is for the next election.
func (b *electionBackoff) timeouts(t Timing) (heartbeat, election time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	election = max(t.Election, b.next)
	return min(max(t.Heartbeat, b.current/2), election), election // raft refuses a longer heartbeat timeout
}
