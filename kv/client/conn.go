package client

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/clusterreply"
	"raftkv/kv/redis/resp"
	"raftkv/kv/security/password"
)

// conn is one connection. It carries one command at a time.
type conn struct {
	nc     net.Conn
	in     *bufio.Reader
	used   bool // it has carried a command before: the node may have closed it since
	broken bool // its next bytes would be those of an older reply, or none at all
}

// refusal is a node's definite refusal to open a connection: a wrong password.
type refusal struct{ kv.ReplyError }

func (e refusal) Unwrap() error { return e.ReplyError }

// refusedDial tells whether err says that connections are refused for good.
func refusedDial(err error) (kv.ReplyError, bool) {
	var e refusal
	if errors.As(err, &e) {
		switch clusterreply.Classify(e.ReplyError) {
		case clusterreply.Denied, clusterreply.NoSpace, clusterreply.CommandError, clusterreply.Aborted:
			return e.ReplyError, true
		}
	}
	return "", false
}

// dial opens a connection that is ready for commands.
func dial(ctx context.Context, addr string, opts *Options) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, opts.DialTimeout)
	defer cancel()
	secret := opts.password()
	if secret != "" {
		if err := password.CheckSafeToSend(addr, opts.TLS != nil, opts.Insecure && !opts.TLSForPassword); err != nil {
			return nil, fmt.Errorf("%s: %w", addr, refusal{kv.ReplyError("ERR " + err.Error() + " (in Go: Options.TLS or Options.Insecure)")})
		}
	}
	nc, err := connect(ctx, addr, opts)
	if err != nil {
		return nil, err
	}
	c := &conn{nc: nc, in: bufio.NewReader(nc)}
	if secret != "" {
		err = c.prepare(ctx, password.Auth(opts.User, secret)...)
	}
	if err == nil && opts.Cluster != "" {
		err = c.checkClusterID(ctx, opts.Cluster)
	}
	if err == nil && opts.Database > 0 {
		err = c.prepare(ctx, "SELECT", strconv.Itoa(opts.Database))
	}
	if err == nil && opts.FollowerReads {
		err = c.prepare(ctx, "READONLY")
	}
	if err != nil {
		c.close()
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	return c, nil
}

func connect(ctx context.Context, addr string, opts *Options) (net.Conn, error) {
	nc, err := opts.Dial(ctx, "tcp", addr)
	if err != nil || opts.TLS == nil {
		return nc, err
	}
	config := opts.TLS
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName, _, _ = net.SplitHostPort(addr) // it was dialled
	}
	secure := tls.Client(nc, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = nc.Close()
		return nil, err
	}
	return secure, nil
}

func (c *conn) prepare(ctx context.Context, args ...string) error {
	reply, _, err := c.roundTrip(ctx, resp.AppendCommand(nil, args...))
	if err != nil {
		return fmt.Errorf("%s: %w", args[0], err)
	}
	if reply.Kind == kv.Error {
		return fmt.Errorf("%s: %w", args[0], refusal{kv.ReplyError(reply.Str)})
	}
	return nil
}

// roundTrip sends a command and reads its reply; the end of ctx interrupts it. An
// error breaks c; sent then tells whether the command may have been executed.
func (c *conn) roundTrip(ctx context.Context, wire []byte) (reply kv.Reply, sent bool, err error) {
	stop := context.AfterFunc(ctx, func() { c.nc.SetDeadline(time.Unix(1, 0)) })
	// A part of a command is never executed: the node waits for the rest.
	n, err := c.nc.Write(wire)
	sent = n == len(wire)
	if err == nil {
		reply, err = resp.ReadReply(c.in)
	}
	if !stop() {
		c.broken = true // its deadline has passed, or will any moment
	}
	if err != nil {
		c.broken = true
		if ctx.Err() != nil {
			err = fmt.Errorf("no reply: %w", ctx.Err())
		}
	}
	return reply, sent, err
}

func (c *conn) close() { c.nc.Close() }
