package node

import (
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"time"

	"raftkv/kv/frontend/listener"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/slottable"
	"raftkv/kv/platform/rawio"
	"raftkv/kv/platform/timing"
)

// clientListener is one of the node's ports for clients.
type clientListener struct {
	name string
	// open returns a nil listener if there is nothing for serve to do.
	open  func() (net.Listener, error)
	serve func(net.Listener) error
	bound net.Listener
}

// openListeners opens the ports for clients, and returns those that wait for the Redis server. HTTP is served at once,
// and n.http owns its listener.
func (n *Node) openListeners() (opened []clientListener, err error) {
	for _, l := range []clientListener{
		{name: "redis", open: func() (net.Listener, error) { return n.listenRedis(n.config.Redis, false) }, serve: func(l net.Listener) error {
			return n.redis.Serve(l)
		}},
		{name: "http", open: func() (net.Listener, error) { return nil, n.serveHTTP() }},
		{name: "replica", open: n.listenReplicas, serve: func(l net.Listener) error {
			return n.redis.ServeAs(l, replicaEndpoint{slottable.Replica{Routes: n.routes}, n.endpointBase()}, n.routes.ReplicaAddr)
		}},
		{name: "standalone", open: n.listenStandalone, serve: func(l net.Listener) error {
			return n.redis.ServeAs(l, standaloneEndpoint{slottable.Standalone{Routes: n.routes}, n.endpointBase()}, n.config.Standalone)
		}},
		{name: "sentinel", open: n.listenSentinel, serve: func(l net.Listener) error {
			standalone := standaloneEndpoint{slottable.Standalone{Routes: n.routes}, n.endpointBase()}
			return n.redis.ServeAs(l, sentinelEndpoint{standalone}, n.config.Sentinel)
		}},
	} {
		l.bound, err = l.open()
		if err != nil {
			closeListeners(opened)
			return nil, fmt.Errorf("cannot listen on the %s address: %w", l.name, err)
		}
		if l.bound != nil {
			opened = append(opened, l)
		}
	}
	return opened, nil
}

// closeListeners closes listeners that were never served.
func closeListeners(listeners []clientListener) {
	for _, l := range listeners {
		l.bound.Close()
	}
}

// serveListeners passes the listeners to the Redis server, which closes them at shutdown.
func (n *Node) serveListeners(listeners []clientListener) {
	for _, l := range listeners {
		n.tasks.Go(func() {
			if err := l.serve(l.bound); err != nil {
				n.fail(fmt.Errorf("the %s listener failed: %w", l.name, err))
			}
		})
	}
}

// RedisClients returns the number of connections to the Redis ports.
func (n *Node) RedisClients() int {
	if redis := n.answering.Load(); redis != nil {
		return redis.Clients()
	}
	return 0
}

func (n *Node) listenStandalone() (net.Listener, error) {
	if n.config.Standalone == "" {
		return nil, nil
	}
	return n.listenRedis(n.config.Standalone, n.config.Sentinel == "")
}

func (n *Node) listenSentinel() (net.Listener, error) {
	if n.config.Sentinel == "" {
		return nil, nil
	}
	return n.listenRedis(n.config.Sentinel, true)
}

// listenRedis opens a port for Redis clients. They get LOADING until a server takes the listener over.
func (n *Node) listenRedis(addr string, sentinel bool) (net.Listener, error) {
	l, err := n.listen(addr, listener.SpareFiles{Spare: listener.SpareForRedis, Part: 4, Refusal: listener.TooManyClients})
	if err != nil {
		return nil, err
	}
	loading := redisserver.NewLoadingResponder(n.ctx, l, sentinel, n.loadingError)
	n.tasks.Go(loading.Wait)
	return loading, nil
}

// listen opens a port for clients.
func (n *Node) listen(addr string, l listener.SpareFiles) (_ net.Listener, err error) {
	if l.Listener, err = n.config.Network.Listen(n.config.listenAt(addr)); err != nil {
		return nil, err
	}
	var told time.Time
	l.Refused = func(limit int) {
		if redis := n.answering.Load(); redis != nil { // nil during startup
			redis.Stats.Rejected.Add(1)
		}
		if time.Since(told) > time.Minute {
			told = time.Now()
			n.log.Error("clients are refused: the process has almost as many files open as it may; raise that (ulimit -n, or LimitNOFILE for systemd)", "topic", "server", "limit", limit, "addr", addr)
		}
	}
	if n.credentials == nil {
		return &l, nil
	}
	l.Refusal = ""
	config, handshakes := n.credentials.Server(), timing.NewThrottle()
	config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { // it precedes the key exchange and the signature
		handshakes.Wait()
		return nil, nil
	}
	return rawio.TLSListener(&l, config), nil
}

// replicaPortOffset is the distance from the Redis port to the default port for reads from replicas.
const replicaPortOffset = 10000

// listenReplicas opens the address for reads from replicas, if it is enabled. Unless it is configured, it is the Redis
// host with a port at replicaPortOffset, or any free port if that is taken.
func (n *Node) listenReplicas() (net.Listener, error) {
	switch {
	case !n.config.AdvertiseReplicas:
		return nil, nil
	case n.config.Replica != "":
		n.routes.ReplicaAddr = n.config.Replica
		return n.listenRedis(n.routes.ReplicaAddr, false)
	}
	host, port, err := slottable.SplitAddr(n.config.Redis)
	if err != nil {
		return nil, err
	}
	if port += replicaPortOffset; port > 65535 {
		port -= 2 * replicaPortOffset
	}
	l, err := n.listenRedis(net.JoinHostPort(host, strconv.Itoa(port)), false)
	if err != nil {
		n.log.Warn("the port for reads from replicas is taken, so any free one is used", "topic", "node", "error", err)
		if l, err = n.listenRedis(net.JoinHostPort(host, "0"), false); err != nil {
			return nil, err
		}
		port = l.Addr().(*net.TCPAddr).Port
	}
	n.routes.ReplicaAddr = net.JoinHostPort(host, strconv.Itoa(port))
	return l, nil
}

// checkReplica validates --replica.
func (c *Config) checkReplica() error {
	if c.Replica == "" {
		return nil
	}
	if !c.AdvertiseReplicas {
		return fmt.Errorf("cannot serve replica reads on %s: --replica also requires the flag --advertise-replicas", c.Replica)
	}
	if err := c.checkAddr("--replica", c.Replica); err != nil {
		return err
	}
	return c.checkAddr("--listen: --replica", c.listenAt(c.Replica))
}
