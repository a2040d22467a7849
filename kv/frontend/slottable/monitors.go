package slottable

import (
	"context"
	"sync"
	"sync/atomic"
)

// sharedMonitors lets the pending requests of a group share a failure detector. With thousands of blocked clients, a timer and
// pings for each would occupy the processor. Invariants:
//
//   - A request joins no monitor that has missed a ping, so earlier failures do not count against it.
//   - The last request that leaves a monitor stops it, and waits for it.
type sharedMonitors struct {
	mu     sync.Mutex
	newest *monitor
}

type monitor struct {
	peer      string
	requests  int // guarded by sharedMonitors.mu
	hasMissed atomic.Bool
	ended     context.Context // its cause is the failure
	end       context.CancelCauseFunc
	running   sync.WaitGroup
}

// detector returns an error when a node has failed, and nil when ctx ends. It calls onMiss after each unanswered ping.
type detector func(ctx context.Context, onMiss func()) error

// join cancels a request when peer fails. It starts detect unless a monitor of peer can be shared.
func (s *sharedMonitors) join(peer string, cancel context.CancelCauseFunc, detect detector) (leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.newest
	if m == nil || m.peer != peer || m.requests == 0 || m.hasMissed.Load() {
		m = &monitor{peer: peer}
		m.ended, m.end = context.WithCancelCause(context.Background())
		m.running.Go(func() { m.end(detect(m.ended, func() { m.hasMissed.Store(true) })) })
		s.newest = m
	}
	m.requests++
	stop := context.AfterFunc(m.ended, func() { cancel(context.Cause(m.ended)) })
	return func() {
		stop()
		s.leave(m)
	}
}

func (s *sharedMonitors) leave(m *monitor) {
	s.mu.Lock()
	m.requests--
	last := m.requests == 0
	s.mu.Unlock()
	if last {
		m.end(nil)
		m.running.Wait()
	}
}
