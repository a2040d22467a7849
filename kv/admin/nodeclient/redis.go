package nodeclient

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/clusterreply"
	"raftkv/kv/redis/resp"
	"raftkv/kv/security/password"
)

// Dial opens this process's connections to nodes, unless they use TLS. The simulator replaces it before the first use.
var Dial = (&net.Dialer{Timeout: 30 * time.Second}).DialContext

// dialTimeout bounds opening a connection.
const dialTimeout = time.Second

// Redis is how nodes are spoken to at their Redis ports.
type Redis struct {
	User     string // empty: default
	Password string
	TLS      *tls.Config // nil: plain TCP
	Name     string      // for CLIENT SETNAME; empty: none
	Readonly bool        // followers answer reads, too
	Insecure bool        // send the password to other machines even without TLS
}

// Conn is a plain connection to one node's Redis port: it repeats nothing and follows
// no redirect, so it is known what was sent. Not safe for concurrent use.
type Conn struct {
	Addr  string
	nc    net.Conn
	in    *bufio.Reader
	greet [][]string // what goes before the first command, in the same breath: a node that hangs must have that, too
}

// Dial connects to a Redis address.
func (r Redis) Dial(addr string) (*Conn, error) {
	if r.Password != "" {
		if err := password.CheckSafeToSend(addr, r.TLS != nil, r.Insecure); err != nil {
			return nil, fmt.Errorf("%s: %w", addr, err)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), dialTimeout)
	defer cancel()
	dial := Dial
	if r.TLS != nil {
		dial = (&tls.Dialer{Config: r.TLS}).DialContext
	}
	nc, err := dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &Conn{Addr: addr, nc: nc, in: bufio.NewReader(nc)}
	if r.Password != "" {
		c.greet = append(c.greet, password.Auth(r.User, r.Password))
	}
	if r.Name != "" {
		c.greet = append(c.greet, []string{"CLIENT", "SETNAME", r.Name})
	}
	if r.Readonly {
		c.greet = append(c.greet, []string{"READONLY"})
	}
	return c, nil
}

// Do sends commands together and returns the reply to the last one, or to the first
// one before it that is an error. An error of its own says that no answer came: the
// connection is of no use any more.
func (c *Conn) Do(patience time.Duration, commands ...[]string) (kv.Reply, error) {
	n := len(c.greet) + len(commands)
	if err := c.Send(patience, commands...); err != nil {
		return kv.Reply{}, err
	}
	var failed, last kv.Reply
	for range n {
		r, err := resp.ReadReply(c.in)
		if err != nil {
			return r, err
		}
		if last = r; r.Kind == kv.Error && failed.Kind != kv.Error {
			failed = r
		}
	}
	if failed.Kind == kv.Error {
		return failed, nil
	}
	return last, nil
}

// Send is Do without reading replies. After it the caller may only close the connection.
func (c *Conn) Send(timeout time.Duration, commands ...[]string) error {
	c.nc.SetDeadline(time.Now().Add(timeout))
	var wire []byte
	for _, words := range append(c.greet, commands...) {
		wire = resp.AppendCommand(wire, words...)
	}
	c.greet = nil
	_, err := c.nc.Write(wire)
	return err
}

// Close closes the connection. It may be called from any goroutine, and ends Do.
func (c *Conn) Close() { c.nc.Close() }

// Outcome is what is known of a command.
type Outcome uint8

// The outcomes.
const (
	Done    Outcome = iota // it was executed; the reply tells how
	Refused                // nothing was done and nothing will be
	Unknown                // it may have been executed, or will yet
)

// OutcomeOf reads an answer. moved is where another node serves the slot.
func OutcomeOf(reply kv.Reply, err error) (end Outcome, moved string) {
	if failed := (*net.OpError)(nil); errors.As(err, &failed) && failed.Op == "dial" {
		return Refused, ""
	}
	if err != nil {
		return Unknown, ""
	}
	if reply.Kind != kv.Error {
		return Done, ""
	}
	e := kv.ReplyError(reply.Str)
	switch clusterreply.Classify(e) {
	case clusterreply.Moved:
		_, moved, _ = clusterreply.ParseMoved(e, "")
		return Refused, moved
	case clusterreply.Uncertain:
		return Unknown, ""
	case clusterreply.Unavailable, clusterreply.Loading, clusterreply.NoSpace, clusterreply.Aborted:
		return Refused, ""
	}
	return Done, "" // the caller is to see this error, not to retry
}
