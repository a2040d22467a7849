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
