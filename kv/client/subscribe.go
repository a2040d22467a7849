package client

import (
	"context"
	"strconv"

	"raftkv/kv/redis/resp"
)

// subscribe returns a channel that is signaled when message is published on channel, and after each reconnect, since a
// message may have been missed then. The subscription ends with ctx.
func (c *Client) subscribe(ctx context.Context, channel, message string) <-chan struct{} {
	woken := make(chan struct{}, 1)
	wake := func() {
		select {
		case woken <- struct{}{}:
		default:
		}
	}
	c.background.Go(func() {
		s := &stream{client: c, name: "the subscription to " + strconv.Quote(channel)}
		for ctx.Err() == nil && c.ctx.Err() == nil {
			n := s.nextNode()
			err := s.listen(ctx, n, channel, message, wake)
			if ctx.Err() == nil && c.ctx.Err() == nil {
				s.failed(ctx, n, err)
			}
		}
	})
	return woken
}

// listen subscribes at a node, and calls wake until the connection ends.
func (s *stream) listen(ctx context.Context, n *node, channel, message string, wake func()) error {
	conn, end, err := s.connect(ctx, n)
	if err != nil {
		return err
	}
	defer end()
	defer context.AfterFunc(ctx, conn.close)()
	asked, cancel := context.WithTimeout(ctx, n.opts.AttemptTimeout) // a hung node would never deliver the message
	_, _, err = conn.roundTrip(asked, resp.AppendCommand(nil, "SUBSCRIBE", channel))
	cancel()
	if err != nil {
		if ctx.Err() == nil {
			n.fail()
		}
		return err
	}
	s.served()
	wake()
	for {
		reply, err := resp.ReadReply(conn.in)
		if err != nil {
			return err
		}
		if len(reply.Elems) == 3 && string(reply.Elems[2].Str) == message {
			wake()
		}
	}
}
