package group

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
)

// heartbeatFastPath lets heartbeats bypass raft's main loop, so that neither reads nor elections wait for a loop that
// is blocked on the disk. Raft's own fast path is unsafe (hashicorp/raft issue 695): a heartbeat of a new term, or one
// that reaches a candidate, changes term and state concurrently with the loop. A leader can then append writes in
// another leader's term, and a candidate can count late votes of the previous term.
//
// So only a follower takes the fast path, and only in the term that it has stored. The type also wraps raft's stable
// store, to keep that term from changing while a heartbeat is handled.
type heartbeatFastPath struct {
	raft.StableStore
	running *atomic.Pointer[raft.Raft] // nil until raft has started
	silent  <-chan struct{}            // closed once raft's messages no longer leave the node

	termBegins func(term uint64, write time.Duration)

	mu   sync.RWMutex  // held while a heartbeat is answered, and to write term
	term atomic.Uint64 // the last one that raft stored, or is storing
}

// keyCurrentTerm is raft's key for its term.
const keyCurrentTerm = "CurrentTerm"

// SetUint64 implements raft.StableStore.
func (s *heartbeatFastPath) SetUint64(key []byte, n uint64) error {
	if string(key) != keyCurrentTerm {
		return s.StableStore.SetUint64(key, n)
	}
	// Raft stores its term again when a candidate is contacted by the leader of the same term. If the loop has just
	// started an election, that call can come from a heartbeat on the fast path, which holds mu.
	if s.term.Load() == n {
		return nil
	}
	s.mu.Lock()
	s.term.Store(n)
	s.mu.Unlock()
	began := time.Now()
	err := s.StableStore.SetUint64(key, n)
	if err == nil {
		if s.running.Load() != nil { // at its start raft stores the term that it has read
			s.termBegins(n, time.Since(began))
		}
		return nil
	}
	if stored, readErr := s.StableStore.GetUint64(key); readErr == nil && stored == n {
		return nil // raft has just started, and stores what it has read
	}
	// Raft panics on an error. The log store has already asked the node to stop; block until then, so that raft sends
	// nothing in a term that is not durable.
	<-s.silent
	return nil
}

// try calls answer, which makes raft handle a heartbeat immediately, if that is safe. It reports whether it did.
func (s *heartbeatFastPath) try(term uint64, answer func()) bool {
	if probe.Planted(probe.ForeignTerms) {
		answer()
		return true
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	r := s.running.Load()
	if r == nil || s.term.Load() != term || r.CurrentTerm() != term || r.State() != raft.Follower {
		return false
	}
	answer()
	return true
}
