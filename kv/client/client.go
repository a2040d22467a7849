package client

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/database"
)

// ErrUncertain is wrapped by errors of calls that ended while it was not known
// whether the write took effect.
const ErrUncertain = kv.ErrUncertain

// ErrClosed is wrapped by errors of calls on a closed client.
var ErrClosed = errors.New("the client is closed")

// DefaultTimeout bounds calls whose context has no deadline.
const DefaultTimeout = 10 * time.Second

// maxRetrying bounds how long one write is sent again. The cluster forgets a
// session after an hour without commands; sent again after that, a write would
// be executed a second time.
const maxRetrying = 30 * time.Minute

// Options say how to reach a cluster.
type Options struct {
	// Addrs are Redis addresses (host:port) of some nodes, at least one. The
	// others are found through them; several help when one is down at the start.
	// They may also be standalone ports; the client then uses other such ports only when these fail.
	// Every address that the cluster announces may get Password, because a node names its cluster only
	// after the login. Use TLS, or restrict Dial, if another server may have such an address.
	Addrs []string
	// Cluster is the id of the cluster that is meant, as the HTTP header Raftkv-Cluster and
	// CLUSTER INFO tell it: nodes of any other are given no commands. Empty: any cluster.
	// The check needs permission for CLUSTER INFO, and at a standalone port also for INFO.
	Cluster string
	// User is who logs in with Password; empty: the user default.
	User string
	// Database is what the client's keys are in: 0, or in an undivided cluster 0 to 15.
	Database int
	// Password is sent as AUTH on every connection; empty: none. It goes to another machine only with TLS or Insecure.
	Password string
	// PasswordFunc, if set, is asked for the password whenever a connection is opened: a client that
	// lives for long outlives a change of it.
	PasswordFunc func() string
	// Insecure allows sending the password without TLS to other addresses than localhost and loopback ones, as --insecure
	// does on the command line. Set it only on a trusted network, or if Dial encrypts. It does not affect TLS.
	Insecure bool
	// TLSForPassword overrides Insecure.
	//
	// Deprecated: A password needs TLS by default.
	TLSForPassword bool
	// TLS is how nodes that speak it are spoken to; nil: plain TCP. A server name is not
	// needed: it is the host of each node.
	TLS *tls.Config
	// FollowerReads sends reads of keys to any node, not only to the leader.
	// They stay linearizable, and take a question to the leader each.
	FollowerReads bool

	// Dial opens connections, as through a tunnel or a proxy; nil: net.Dialer does. TLS is spoken on
	// them.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// DialTimeout bounds opening one connection, AUTH included. 0: 1 s.
	DialTimeout time.Duration
	// AttemptTimeout is how long one node may take for a command with a key
	// before it is sent again, perhaps to another node. Too short, it loads a
	// slow cluster even more; too long, it delays the way around a node that
	// hangs. Commands without keys wait as long as their context. 0: 3 s.
	AttemptTimeout time.Duration
	// PoolSize is the largest number of connections to one node. A connection
	// carries one command at a time; further calls wait for one. 0: 64.
	PoolSize int

	// OnOutage is called with an error when a watch, or the subscription of a waiting Lock, has been served by no node for 5 s.
	// They keep trying, and call it with nil once a node serves them again. It may be called concurrently, and must not block.
	// The default writes to [slog.Default].
	OnOutage func(err error)
}

// password returns what a new connection logs in with.
func (o *Options) password() string {
	if o.PasswordFunc != nil {
		return o.PasswordFunc()
	}
	return o.Password
}

// complete checks o and fills in defaults.
func (o *Options) complete() error {
	if len(o.Addrs) == 0 {
		return errors.New("client: Options.Addrs is empty: name at least one node as host:port")
	}
	for _, addr := range o.Addrs {
		if _, port, err := net.SplitHostPort(addr); err != nil || port == "" {
			return fmt.Errorf("client: Options.Addrs: %q is not an address such as 127.0.0.1:7001", addr)
		}
	}
	if o.Database < 0 || o.Database >= database.Count {
		return fmt.Errorf("client: there is no database %d", o.Database)
	}
	if o.DialTimeout < 0 || o.AttemptTimeout < 0 || o.PoolSize < 0 {
		return errors.New("client: DialTimeout, AttemptTimeout and PoolSize must not be negative")
	}
	if o.Dial == nil {
		o.Dial = new(net.Dialer).DialContext
	}
	if o.DialTimeout == 0 {
		o.DialTimeout = time.Second
	}
	if o.AttemptTimeout == 0 {
		o.AttemptTimeout = 3 * time.Second
	}
	if o.PoolSize == 0 {
		o.PoolSize = 64
	}
	if o.OnOutage == nil {
		o.OnOutage = logOutage
	}
	return nil
}

// Client talks to one cluster. Its methods may be called from any goroutine.
type Client struct {
	routes *routes
	lanes  *lanes

	followerReads bool
	database      int

	ctx        context.Context // ends with Close
	cancel     context.CancelFunc
	outdated   chan *node // capacity 1: the routes want a refresh
	streams    sync.Map   // *conn -> *node: the connections of watches and subscriptions
	background sync.WaitGroup
}

// New makes a client. It fails only if the options make no sense: nodes are
// contacted by calls and, to learn who serves which slot, in the background.
// The client must be closed.
func New(opts Options) (*Client, error) {
	if err := opts.complete(); err != nil {
		return nil, err
	}
	c := &Client{
		routes:        newRoutes(&opts),
		lanes:         newLanes(rand.Text()),
		followerReads: opts.FollowerReads,
		database:      opts.Database,
		outdated:      make(chan *node, 1),
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.learn(nil)
	c.background.Go(c.keepRoutes)
	c.background.Go(c.discoverNodes)
	return c, nil
}

// Close ends the calls in progress, with ErrClosed and, where it applies, with
// ErrUncertain. It returns nil; closing twice is allowed.
func (c *Client) Close() error {
	c.cancel()
	c.background.Wait()
	c.routes.close()
	return nil
}
