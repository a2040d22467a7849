package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

const (
	// outageNotice is how long a stream fails before Options.OnOutage is called. An election takes much less.
	outageNotice = 5 * time.Second
	// streamRefreshInterval is how often the client asks for new nodes while a stream is open.
	streamRefreshInterval = time.Second
)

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

// connect opens a connection that ends when the client is closed. Until end is called, the client asks n for new nodes.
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

// discoverNodes adds new nodes to the routes while a stream is open, until the client is closed. Streams get no redirects, so they would
// not learn that the nodes are being replaced. It changes no other route, because a stream's node may be cut off from the cluster.
func (c *Client) discoverNodes() {
	ticker := time.NewTicker(streamRefreshInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			if n := c.streamingNode(); n != nil {
				c.askForNodes(n)
			}
		case <-c.ctx.Done():
			return
		}
	}
}

// askForNodes adds the nodes that n knows. It ignores failures: the next tick asks again.
func (c *Client) askForNodes(n *node) {
	if n.standalone.Load() {
		_ = c.askStandalone(n)
		return
	}
	reply, err := c.question(n, "CLUSTER", "NODES")
	if err != nil {
		n.standalone.Store(errors.Is(err, errStandalonePort))
		return
	}
	for _, addr := range parseNodes(string(reply.Str), n.addr) {
		c.routes.node(addr)
	}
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
