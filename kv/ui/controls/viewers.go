package controls

import (
	"context"
	"sync"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/timing"
)

// linger is how long the test clients keep running after the last viewer has left, so that they survive a page reload.
const linger = 5 * time.Second

// viewers tracks the callers of Follow.
type viewers struct {
	mu             sync.Mutex // guards what follows
	count          int
	stop           context.CancelFunc // ends the work that runs while there are viewers
	cancelLinger   context.CancelFunc // nil unless the linger timer runs
	trafficStarted bool               // the test clients were started for the current viewers
}

// Follow calls show with each new scene until ctx ends or show fails. Meanwhile the run is recorded. On a cluster of
// 'raftkv up' or the demo, test clients run too, because an idle cluster shows nothing.
func (s *Panel) Follow(ctx context.Context, show func(*summary.Scene) error) error {
	s.addViewer()
	defer s.removeViewer()
	seen := 0
	defer func() {
		if seen >= 2 { // a closed tab cannot resume the test clients; a Raft view that is still open suspends them again
			s.suspendTraffic(false)
		}
	}()
	return s.watcher.Follow(ctx, func(now *summary.Scene) error {
		if seen++; seen == 2 { // a caller that takes only one scene is no viewer
			s.autoStartTraffic()
		}
		return show(now)
	})
}

func (s *Panel) addViewer() {
	a := &s.viewers
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.count++; a.count > 1 {
		return
	}
	if a.cancelLinger != nil {
		a.cancelLinger()
		a.cancelLinger = nil
	}
	recording, end := context.WithCancel(s.lifetime)
	a.stop = end
	s.inBackground(func() {
		// It ends with the last follower: the recorder never fails.
		_ = s.Record(recording, &s.recorder)
	})
}

// autoStartTraffic starts the test clients for the first viewer. If a viewer stops them, they stay stopped until all
// viewers have left.
func (s *Panel) autoStartTraffic() {
	a := &s.viewers
	a.mu.Lock()
	defer a.mu.Unlock()
	if s.opts.Cluster.Local == nil || a.trafficStarted {
		return
	}
	a.trafficStarted = true
	s.inBackground(func() {
		// It fails if the panel ends, or no node has answered: then a person starts them.
		_ = s.Traffic(s.lifetime, true)
	})
}

// removeViewer stops the test clients shortly after the last viewer has left, no matter how they were started.
func (s *Panel) removeViewer() {
	a := &s.viewers
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.count--; a.count > 0 {
		return
	}
	a.stop()
	away, back := context.WithCancel(s.lifetime)
	a.cancelLinger = back
	s.inBackground(func() {
		defer back()
		if timing.Pause(away, linger); away.Err() != nil {
			return
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.count > 0 {
			return
		}
		a.trafficStarted = false
		if load := s.currentTraffic(); load != nil {
			load.Stop()
		}
	})
}

// inBackground runs do in a goroutine that Close waits for, unless the panel is closing.
func (s *Panel) inBackground(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.trafficEnded {
		s.background.Go(do)
	}
}

// The Raft view suspends the test clients, whose entries would push the user's own out of sight.
const suspendButton, resumeButton = "suspend-traffic", "resume-traffic"

func (s *Panel) suspendTraffic(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.traffic != nil && s.lesson == nil { // the demo measures with them
		s.traffic.Suspend(on)
	}
}
