package client

import (
	"context"
	"fmt"
	"log/slog"
	"time"
)

// outageNotice is how long a stream fails before Options.OnOutage is called. An election takes much less.
const outageNotice = 5 * time.Second

// stream is the state that a watch or subscription keeps across its connections. One goroutine uses it.
type stream struct {
	client *Client
	name   string // for errors

	broken   *node     // of the last failure
	failures int       // since a node last served it
	since    time.Time // of the first of them
	reported bool      // OnOutage has been called for them
}

// nextNode returns the node to connect to.
func (s *stream) nextNode() *node {
	routes := s.client.routes
	return routes.pick(s.broken, s.failures > len(routes.opts.Addrs))
}

// connect opens a connection that ends when the client is closed. Until end is called, the client keeps its routes current.
func (s *stream) connect(ctx context.Context, n *node) (c *conn, end func(), err error) {
	if c, err = n.dial(ctx); err != nil {
		n.fail()
		return nil, nil, err
	}
	stop := context.AfterFunc(s.client.ctx, c.close)
	s.client.streams.Store(c, n)
	return c, func() {
		s.client.streams.Delete(c)
		stop()
		c.close()
	}, nil
}

// served records that a node serves the stream.
func (s *stream) served() {
	if s.reported {
		s.client.routes.opts.OnOutage(nil)
	}
	s.failures, s.reported = 0, false
}

// failed records that the connection to n has ended, and pauses before the next attempt.
func (s *stream) failed(ctx context.Context, n *node, err error) {
	if s.failures == 0 {
		s.since = time.Now()
	}
	s.broken = n
	s.failures++
	if !s.reported && time.Since(s.since) >= outageNotice {
		s.reported = true
		s.client.routes.opts.OnOutage(fmt.Errorf("%s has reached no node that can serve it for %v, and keeps trying (the last attempt: %w)",
			s.name, outageNotice, err))
	}
	s.client.learn(nil)
	pause(ctx, s.failures)
}

// streamingNode returns a node with an open stream, or nil. Other known addresses may no longer belong to the cluster.
func (c *Client) streamingNode() *node {
	for _, value := range c.streams.Range {
		if n, ok := value.(*node); ok {
			return n
		}
	}
	return nil
}

func logOutage(err error) {
	if err != nil {
		slog.Warn("raftkv client: cluster unavailable", "error", err)
	} else {
		slog.Info("raftkv client: the cluster is available again")
	}
}
