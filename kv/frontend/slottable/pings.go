package slottable

import (
	"context"
	"sync/atomic"
	"time"
)

// sharedPings lets the pending requests of a group, which may be thousands, share their pings of its leader.
type sharedPings struct{ last atomic.Pointer[ping] }

type ping struct {
	peer string
	sent time.Time
	done chan struct{} // closed when the fields below are set

	answered, canceled bool
}

// usable reports whether the ping is pending, or has succeeded since the last check. So no caller counts a failure twice.
func (p *ping) usable() bool {
	select {
	case <-p.done:
		return p.answered && time.Since(p.sent) < leaderCheckInterval
	default:
		return true
	}
}

// answered reports whether peer answers a ping. It calls send unless another caller's ping is usable.
func (s *sharedPings) answered(ctx context.Context, peer string, send func(context.Context, string) bool) bool {
	for ctx.Err() == nil {
		p := s.last.Load()
		if p == nil || p.peer != peer || !p.usable() {
			p = &ping{peer: peer, sent: time.Now(), done: make(chan struct{})}
			s.last.Store(p)
			p.answered, p.canceled = send(ctx, peer), ctx.Err() != nil
			close(p.done)
		}
		select {
		case <-p.done:
			if !p.canceled {
				return p.answered
			}
		case <-ctx.Done():
		}
	}
	return false
}
