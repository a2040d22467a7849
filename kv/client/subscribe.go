package client

import (
	"context"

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
		for try := 0; ctx.Err() == nil && c.ctx.Err() == nil; try++ {
			if c.listen(ctx, channel, message, wake) {
				try = 0
			}
			pause(ctx, try+1)
		}
	})
	return woken
}

// listen subscribes at any node and calls wake until the connection ends. It reports whether it could subscribe.
func (c *Client) listen(ctx context.Context, channel, message string, wake func()) (subscribed bool) {
	n := c.routes.any(nil)
	conn, err := n.dial(ctx)
	if err != nil {
		n.fail()
		return false
	}
	defer conn.close()
	for _, end := range []context.Context{ctx, c.ctx} {
		stop := context.AfterFunc(end, conn.close)
		defer stop()
	}
	asked, cancel := context.WithTimeout(ctx, n.opts.AttemptTimeout) // a hung node would never deliver the message
	_, _, err = conn.roundTrip(asked, resp.AppendCommand(nil, "SUBSCRIBE", channel))
	cancel()
	if err != nil {
		if ctx.Err() == nil {
			n.fail()
		}
		return false
	}
	wake()
	for {
		reply, err := resp.ReadReply(conn.in)
		if err != nil {
			return true
		}
		if len(reply.Elems) == 3 && string(reply.Elems[2].Str) == message {
			wake()
		}
	}
}
