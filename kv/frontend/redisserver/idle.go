package redisserver

import (
	"context"
	"slices"
	"time"

	"raftkv/kv/platform/timing"
)

const (
	// DefaultLoginTimeout is the default of Options.LoginTimeout.
	DefaultLoginTimeout = 10 * time.Second
	// UnauthenticatedGrace is how long an unauthenticated client is safe from eviction at the connection limit.
	UnauthenticatedGrace = time.Second
	// idleCheckInterval is how often connections are checked for timeouts.
	idleCheckInterval = time.Second
)

// closeIdleLoop enforces the login and idle timeouts. It also runs the server's other periodic checks.
func (s *Server) closeIdleLoop() {
	often := min(idleCheckInterval, s.opts.LoginTimeout/4)
	if s.opts.IdleTimeout > 0 {
		often = min(often, s.opts.IdleTimeout/4)
	}
	look := time.NewTicker(often)
	defer look.Stop()
	for {
		select {
		case <-look.C:
		case <-s.ctx.Done():
			return
		}
		s.opts.Access.ReviewChanges()
		s.noteSettled()
		now := time.Now()
		s.Stats.SlowReaders.Add(uint64(s.opts.Memory.CloseStalled(now))) //nolint:gosec // a count
		for _, c := range s.list() {
			if c.unauthenticatedFor(now) > s.opts.LoginTimeout || s.opts.IdleTimeout > 0 && c.idleFor(now) > s.opts.IdleTimeout {
				c.Expel()
			} else if c.bulky.Load() && now.Sub(time.Unix(0, c.LastActive.Load())) > trimIdleTime {
				c.trimIfIdle()
			}
		}
	}
}

// updateUnauthenticated starts or stops the login timeout. Only the owner of the turn may call it.
func (c *conn) updateUnauthenticated() {
	if was := c.unauthenticatedSince.Load() != 0; was == (c.user != nil) {
		since := int64(0)
		if c.user == nil {
			since = time.Now().UnixNano()
		}
		c.unauthenticatedSince.Store(since)
	}
}

// unauthenticatedFor returns how long the client has been unauthenticated, or 0 if it is authenticated.
func (c *conn) unauthenticatedFor(now time.Time) time.Duration {
	since := c.unauthenticatedSince.Load()
	if since == 0 {
		return 0
	}
	return now.Sub(time.Unix(0, since))
}

// idleFor returns how long the client has been idle. It is 0 during a command, and for subscribers and monitors.
func (c *conn) idleFor(now time.Time) time.Duration {
	if c.served() || c.isSubscriberOrMonitor() {
		return 0
	}
	return now.Sub(time.Unix(0, c.LastActive.Load()))
}

// isSubscriberOrMonitor reports whether the client has subscriptions or runs MONITOR.
func (c *conn) isSubscriberOrMonitor() bool {
	all := c.server.monitors.Load()
	return all != nil && slices.Contains(*all, c) || c.server.hub.IsSubscribed(c)
}

// evictUnauthenticated closes the connection that has been unauthenticated longest. It returns false if there is none
// older than UnauthenticatedGrace. s.mu must be held.
func (s *Server) evictUnauthenticated() bool {
	now := time.Now()
	var oldest *conn
	longest := UnauthenticatedGrace
	for _, c := range s.conns {
		if waited := c.unauthenticatedFor(now); waited > longest {
			oldest, longest = c, waited
		}
	}
	if oldest == nil {
		return false
	}
	oldest.unauthenticatedSince.Store(now.UnixNano()) // do not choose it again while it closes
	oldest.Expel()
	return true
}

type handshaker interface {
	HandshakeContext(context.Context) error
}

// handshakeTLS completes a TLS handshake within the login timeout.
func (s *Server) handshakeTLS(client handshaker) error {
	ctx, cancel := context.WithTimeout(s.ctx, s.opts.LoginTimeout)
	defer cancel()
	return client.HandshakeContext(ctx)
}

const (
	// drainIdleTime is the idle time after which Drain closes a connection: a command is then unlikely to be in flight.
	drainIdleTime = 200 * time.Millisecond
	// drainPollInterval is how often Drain checks the connections.
	drainPollInterval = 10 * time.Millisecond
)

// Drain moves clients to the nodes that have taken over leadership. Active clients get redirects and idle ones are
// disconnected; both then reload the slot table. It returns when no client has been active for the duration learn, or
// at until.
func (s *Server) Drain(learn time.Duration, until time.Time) {
	began := time.Now()
	var last time.Time // the latest activity of any client
	for {
		now := time.Now()
		for _, c := range s.list() {
			if c.isSubscriberOrMonitor() {
				continue // it gets messages until the end
			}
			// A redirected client may only be waiting for the other node. Until it has reloaded, its next command comes here.
			sinceRedirect := now.Sub(time.Unix(0, c.redirectedAt.Load()))
			silent := min(c.idleFor(now), sinceRedirect) // idleFor counts from the arrival of the command
			if silent > drainIdleTime && sinceRedirect >= learn && c.Created.Before(began) {
				c.closeIfIdle()
				silent = 0
			}
			if here := now.Add(-silent); here.After(last) {
				last = here
			}
		}
		if now.Sub(last) > learn || now.After(until) {
			return
		}
		if timing.Pause(s.ctx, drainPollInterval); s.ctx.Err() != nil {
			return
		}
	}
}

// closeIfIdle closes the connection. A command that has just arrived is answered first.
func (c *conn) closeIfIdle() {
	if !c.leave() {
		c.nc.SetReadDeadline(time.Now())
	}
}
