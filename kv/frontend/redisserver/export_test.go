package redisserver

import "time"

type fixedWait time.Duration

func (d fixedWait) Wait() time.Duration { return time.Duration(d) }

// SetAdmissionWait makes the throttle report this wait for the commands of clients that connect later.
func (s *Server) SetAdmissionWait(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.admission = fixedWait(d)
}

type gate <-chan struct{}

func (g gate) Wait() time.Duration {
	<-g
	return 0
}

// HoldHandoffs makes the throttle Server.handoff admit no goroutine of later clients until open is closed.
func (s *Server) HoldHandoffs(open <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handoff = gate(open)
}
