package cluster

import (
	"bufio"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/client"
	"raftkv/kv/redis/resp"
)

// callTimeout is how long a reply may take. Servers answer within 5 s, were it
// with an error.
const callTimeout = 15 * time.Second

// Conn is a plain connection to one node: it retries nothing and follows no
// redirect, so that a test knows what was sent. Not safe for concurrent use.
type Conn struct {
	Addr string
	// Timeout bounds each write and each reply. Tests of the largest commands raise it.
	Timeout time.Duration
	nc      net.Conn
	r       *bufio.Reader
}

// Dial connects to a Redis address.
func Dial(addr string) (*Conn, error) {
	nc, err := net.DialTimeout("tcp", addr, 2*time.Second)
	if err != nil {
		return nil, err
	}
	return NewConn(addr, nc), nil
}

// NewConn wraps a connection to addr that the caller has opened.
func NewConn(addr string, nc net.Conn) *Conn {
	return &Conn{Addr: addr, Timeout: callTimeout, nc: nc, r: bufio.NewReader(nc)}
}

// MustDial is Dial for a node that must accept the connection. The caller closes it.
func MustDial(t testing.TB, addr string) *Conn {
	t.Helper()
	conn, err := Dial(addr)
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// DoAt sends one command on a connection of its own, and returns the reply.
func DoAt(addr string, args ...string) (kv.Reply, error) {
	conn, err := Dial(addr)
	if err != nil {
		return kv.Reply{}, err
	}
	defer conn.Close()
	return conn.Do(args...)
}

// Send writes a command without waiting for its reply.
func (c *Conn) Send(args ...string) error { return c.SendAll([][]string{args}) }

// SendAll writes commands at once, as a pipeline.
func (c *Conn) SendAll(commands [][]string) error {
	var out []byte
	for _, args := range commands {
		out = resp.AppendCommand(out, args...)
	}
	c.nc.SetDeadline(time.Now().Add(c.Timeout))
	_, err := c.nc.Write(out)
	return err
}

// Receive reads the next reply.
func (c *Conn) Receive() (kv.Reply, error) {
	c.nc.SetDeadline(time.Now().Add(c.Timeout))
	return resp.ReadReply(c.r)
}

// Do sends a command and reads its reply.
func (c *Conn) Do(args ...string) (kv.Reply, error) {
	if err := c.Send(args...); err != nil {
		return kv.Reply{}, err
	}
	return c.Receive()
}

// LimitBuffer keeps the kernel from holding more than about so many bytes of unread replies.
func (c *Conn) LimitBuffer(bytes int) error { return c.nc.(*net.TCPConn).SetReadBuffer(bytes) }

// Close closes the connection.
func (c *Conn) Close() error { return c.nc.Close() }

// Outcome is what is known of a command.
type Outcome = nodeclient.Outcome

// The outcomes of a command.
const (
	Done    = nodeclient.Done
	Refused = nodeclient.Refused
	Unknown = nodeclient.Unknown
)

// Client sends each command once and tells what is known of its outcome. Not safe for concurrent use.
type Client struct{ nodeclient.Sender }

// Client returns a client of the cluster.
func (c *Cluster) Client() *Client {
	var addrs []string
	for _, n := range c.nodes() {
		addrs = append(addrs, n.Redis)
	}
	return ClientOf(addrs...)
}

// RedisAddrs returns the Redis addresses of the nodes, in the order of IDs.
func (c *Cluster) RedisAddrs() (addrs []string) {
	for _, id := range c.ids {
		addrs = append(addrs, c.At(id).Redis)
	}
	return addrs
}

// GoClient returns a client of package kv/client, which is closed when the test ends.
func (c *Cluster) GoClient(t testing.TB) *client.Client {
	t.Helper()
	made, err := client.New(client.Options{Addrs: c.RedisAddrs()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { made.Close() })
	return made
}

// ClientOf returns a client of the nodes with these Redis addresses.
func ClientOf(addrs ...string) *Client { return &Client{nodeclient.Sender{Addrs: addrs}} }

// Do executes a command. With Refused, the reply is the error.
func (c *Client) Do(args ...string) (kv.Reply, Outcome) {
	reply, outcome, _ := c.Sender.Do(callTimeout, args)
	if outcome == Refused && kv.ReplyError(reply.Str) == kv.ErrDiskFull {
		outcome = Done // tests want to see it: it does not pass by itself
	}
	return reply, outcome
}

// Must executes a command until it is done, for set-up and checks where doing
// it twice is harmless.
func (c *Client) Must(args ...string) (kv.Reply, error) {
	var last kv.Reply
	for deadline := time.Now().Add(Patience); time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) {
		reply, outcome := c.Do(args...)
		if outcome == Done {
			return reply, nil
		}
		last = reply
	}
	return last, errors.New(strings.Join(args, " ") + ": " + string(last.Str))
}
