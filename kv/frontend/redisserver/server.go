package redisserver

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/acl"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/clients"
	"raftkv/kv/frontend/inbox"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/frontend/tracking"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/script"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/replication/forward"
	"raftkv/kv/security/access"
	"raftkv/kv/security/password"
	"raftkv/shard/heat"
)

// Options configure a server.
type Options struct {
	Addr string // as told to clients, host:port
	// Forwarding routes scripts and transactions, to groups that another node leads, too. Clients who see that
	// node elsewhere are sent there all the same. Nil: as Node does.
	Forwarding routing.Table
	MaxClients int
	MaxKey     int                   // bytes
	MaxValue   int                   // bytes
	MaxCommand int                   // bytes; see limits.Sizes
	Password   string                // of the user default, if Access is nil; empty: AUTH is not needed
	Access     *access.Authenticator // who may do what; nil: whoever has Password may do everything
	// WriteTimeout closes connections of clients that do not read their replies.
	WriteTimeout time.Duration
	// LoginTimeout closes connections of clients that do not log in where they have to, nor
	// begin to speak TLS.
	LoginTimeout time.Duration
	// IdleTimeout closes connections of clients that send nothing; 0: never.
	IdleTimeout time.Duration
	// SubscribeWait bounds how long a PUBLISH waits for a SUBSCRIBE that came before it: its connection may be busy.
	SubscribeWait time.Duration
	// MaxAhead is how many bytes of commands a client may send before it reads replies,
	// beside what sockets hold; then it has to wait.
	MaxAhead int
	// Memory is the node's budget for all its clients; nil: one of DefaultMemory bytes for this server alone.
	Memory *budget.Budget
	// FreeMemory returns the bytes that a write may add, which are negative beyond the limit; nil: there is no limit.
	FreeMemory func() int64
	// Stores reports whether this node has a replica of a slot's group. It is on the hot path. Nil: it has all.
	Stores   func(slot uint16) bool
	Hurry    timing.Hurry // nil: the process always has the same processors
	Version  string
	Now      func() time.Time // the node's clock; nil: the machine's
	Faults   Faults           // of RAFTKV.FAULT; nil: it is refused
	Sentinel Sentinel         // of SENTINEL; nil: it is refused
	// SentinelPort says that a port is only a Sentinel. The others then refuse SENTINEL.
	SentinelPort bool
	Logger       *slog.Logger
	Trace        *eventlog.Tracer // nil: no trace
	Tracking     *tracking.Table  // is told of what changes; nil: of nothing
	Blocked      *blocking.Queues // likewise

	// PrepareBroadcast, if set, is called before a client begins CLIENT TRACKING with BCAST. It returns in bounded time.
	PrepareBroadcast func(context.Context)

	// Cluster lets clients of the standalone port use keys of several groups together; nil: they cannot. For Limits and
	// OnPhase see txn.Options.
	Cluster txn.Cluster
	Limits  func() execute.Usage
	OnPhase func(txn.Phase)

	// Leader returns the client for the leader of a slot's group, and ReadLarge has that node execute a read whose reply is too large
	// for a proxied request. Do and DoAs need both, and Forwarding.
	Leader    func(slot uint16) routing.RemoteGroup
	ReadLarge func(ctx context.Context, group uint32, read []byte) kv.Reply

	// AskOthers sends a proxied request to the other living nodes but those in skip. It returns in bounded time, with the responses,
	// and with skip extended by the nodes that gave none. Nil: there are no others.
	AskOthers func(ctx context.Context, request []byte, skip []string) (responses [][]byte, silent []string)

	ClientFaults *faultinject.Set // nil: faults are not enabled

	// NoEventLoops gives each connection a goroutine, as on systems without epoll.
	NoEventLoops bool
}

// Defaults.
const (
	DefaultMaxKey        = 64 << 10
	DefaultWriteTimeout  = 30 * time.Second
	DefaultMaxAhead      = 64 << 20
	DefaultMemory        = 256 << 20
	defaultSubscribeWait = 250 * time.Millisecond
)

// Server serves Redis clients on one listener.
type Server struct {
	opts      Options
	*endpoint // that of Serve
	Stats     *stats.Stats
	// Load measures the commands of this node's clients: see load.go.
	Load       *heat.Meter
	maxClients atomic.Int64
	refused    atomic.Int64 // when a client was last refused since there are too many, Unix time in ns
	// Recent is what clients of this node saw lately.
	Recent *stats.Steps
	// lastTrouble is the last error of the cluster's that a client got.
	lastTrouble atomic.Pointer[string]
	start       time.Time
	id          int64 // tells this server from those of other nodes

	ctx    context.Context // ends when the server closes
	cancel context.CancelFunc
	// requests is for commands that are sent to other nodes. It outlasts ctx, because aborting one makes it UNCERTAIN.
	requests      context.Context
	abortRequests context.CancelFunc

	// unsettled is since when some slots have no leader, Unix time in ns, as far as clients
	// have asked; 0: all have one.
	unsettled    atomic.Int64
	levelAwaited atomic.Bool // see awaitLevel
	txns         *txn.Runner
	coordinator  *txn.Coordinator
	sizes        limits.Sizes
	inboxes      inbox.Bounds
	scripts      *script.Cache
	refusals     refusalLog

	pause       clients.Pause
	slow        *stats.Slowlog
	acl         *acl.List
	monitors    atomic.Pointer[[]*conn] // who sees all commands; replaced, never changed
	showing     sync.RWMutex            // read-locked while they are shown one
	hub         *pubsub.Hub
	sentinel    sentinelState
	toldReplica atomic.Bool // set after conn.toldReplica, so that FollowMaster rarely has to list the connections

	loops       loops // of connections that need no goroutine of their own; may be empty
	subscribing subscribing
	forwarded   forwardedWaiters

	mu     sync.Mutex
	conns  map[uint64]*conn
	begun  bool
	closed bool
	nextID atomic.Uint64
	wait   sync.WaitGroup
	pool   *timing.Pool // runs the work that leaves the event loops

	admission  interface{ Wait() time.Duration } // see throttle.go
	resumption *timing.Throttle
	building   *timing.Throttle
	handoff    interface{ Wait() time.Duration }

	readyPops      readyPops
	lastScriptTime atomic.Int64 // Unix time in µs; see scriptCall.now
}

// New returns a server for node. Serve starts it.
func New(node Node, opts Options) *Server {
	if opts.MaxKey == 0 {
		opts.MaxKey = DefaultMaxKey
	}
	if opts.WriteTimeout == 0 {
		opts.WriteTimeout = DefaultWriteTimeout
	}
	if opts.LoginTimeout == 0 {
		opts.LoginTimeout = DefaultLoginTimeout
	}
	if opts.SubscribeWait == 0 {
		opts.SubscribeWait = defaultSubscribeWait
	}
	if opts.MaxAhead == 0 {
		opts.MaxAhead = DefaultMaxAhead
	}
	if opts.Memory == nil {
		opts.Memory = budget.New(DefaultMemory)
	}
	if opts.Access == nil {
		opts.Access = &access.Authenticator{Passwords: password.Fixed(opts.Password)}
	}
	if opts.Blocked == nil {
		opts.Blocked = blocking.New()
	}
	if opts.Tracking == nil {
		opts.Tracking = tracking.New()
	}
	if opts.Now == nil {
		opts.Now = time.Now
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &Server{
		ctx: ctx, cancel: cancel, opts: opts, endpoint: newEndpoint(ctx, node, opts.Addr, &opts), Stats: stats.New(), Load: heat.NewMeter(),
		Recent: stats.NewSteps(time.Now), start: time.Now(), id: rand.Int64(), slow: stats.NewSlowlog(), acl: acl.New(opts.Access, opts.Now),
		hub: pubsub.New(), conns: make(map[uint64]*conn), scripts: script.NewCache(node.ScriptEra),
	}
	s.requests, s.abortRequests = context.WithCancel(context.Background())
	scripts := s.router
	if opts.Forwarding != nil {
		scripts = routing.New(ctx, opts.Forwarding, opts.Addr)
	}
	s.sizes = limits.Sizes{MaxKey: opts.MaxKey, MaxValue: opts.MaxValue, MaxCommand: opts.MaxCommand}
	s.inboxes.MaxValue, s.inboxes.MaxAhead = opts.MaxValue, opts.MaxAhead
	s.pool = timing.NewPool(ctx, &s.wait)
	s.handoff, s.admission, s.resumption, s.building = timing.NewThrottle(), timing.NewThrottle(), timing.NewThrottle(), timing.NewThrottle()
	s.txns = txn.NewRunner(ctx, txn.Options{
		Router: scripts, Hurry: opts.Hurry, Sizes: s.sizes, OnReply: s.RecordReply,
		Cluster: opts.Cluster, Limits: opts.Limits, FreeMemory: opts.FreeMemory, OnPhase: opts.OnPhase, Throttle: timing.NewThrottle(),
	})
	s.coordinator = txn.NewCoordinator(s.txns)
	s.SetMaxClients(opts.MaxClients)
	return s
}

// SetMaxClients changes Options.MaxClients. Who is connected stays.
func (s *Server) SetMaxClients(n int) { s.maxClients.Store(int64(n)) }

// Serve accepts connections until Close. It owns l. It is called once.
func (s *Server) Serve(l net.Listener) error { return s.serve(l, s.endpoint) }

// ServeAs is Serve for one more listener, whose clients know it by addr and see node.
func (s *Server) ServeAs(l net.Listener, node Node, addr string) error {
	f := newEndpoint(s.ctx, node, addr, &s.opts)
	topology := node.Topology()
	f.standalone, f.sentinelOnly = topology.Standalone, topology.Sentinel
	return s.serve(l, f)
}

// begin starts what all listeners have in common.
func (s *Server) begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.begun { // Close waits for nothing that begins now
		return
	}
	s.begun = true
	if !s.opts.NoEventLoops {
		s.startLoops()
	}
	s.wait.Go(s.closeIdleLoop)
	context.AfterFunc(s.ctx, s.opts.Access.OnReview(s.recheckSubscribers))
}

func (s *Server) serve(l net.Listener, f *endpoint) error {
	s.begin()
	if loading, ok := l.(*LoadingResponder); ok {
		loading.handOver(s, f)
	}
	stop := context.AfterFunc(s.ctx, func() { l.Close() })
	defer stop()
	throttle := timing.NewThrottle()
	for {
		throttle.Wait() // the backlog may have thousands of connections, and each starts a goroutine
		nc, err := l.Accept()
		if err != nil {
			if s.ctx.Err() != nil {
				return nil
			}
			var temporary interface{ Temporary() bool }
			if errors.As(err, &temporary) && temporary.Temporary() {
				// Out of file descriptors, say: others may close theirs.
				s.opts.Logger.Warn("a client could not be accepted", "topic", "server", "error", err)
				timing.Pause(s.ctx, 50*time.Millisecond)
				continue
			}
			return err
		}
		s.accept(nc, f)
	}
}

// refusedLately is for how long a client that was refused is news.
const refusedLately = 10 * time.Second

// Full returns how many clients there may be, if others have been refused lately, and else 0.
func (s *Server) Full() int64 {
	if time.Since(time.Unix(0, s.refused.Load())) > refusedLately {
		return 0
	}
	return s.maxClients.Load()
}

func (s *Server) accept(nc net.Conn, f *endpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		nc.Close()
		return
	case s.maxClients.Load() > 0 && int64(len(s.conns)) >= s.maxClients.Load() && !s.evictUnauthenticated():
		s.Stats.Rejected.Add(1)
		s.refused.Store(time.Now().UnixNano())
		s.wait.Go(func() { // with TLS this waits for the client
			nc.SetDeadline(time.Now().Add(time.Second))
			_, _ = nc.Write([]byte("-ERR max number of clients reached\r\n"))
			nc.Close()
		})
		return
	}
	c := newConn(s, f, nc, s.nextID.Add(1))
	c.memory = s.opts.Memory.Open(c)
	s.conns[c.ID] = c
	s.Stats.Accepted.Add(1)
	if s.adopt(c) {
		return
	}
	s.wait.Go(func() {
		defer s.forget(c)
		c.serve()
		s.resumption.Wait()
	})
}

func (s *Server) forget(c *conn) {
	c.nc.Close()
	c.unmonitor()
	c.unsubscribeAll()
	c.untrack()
	c.unwatchKeys()
	c.closePushes()
	c.memory.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c.ID)
}

// Clients returns how many clients are connected.
func (s *Server) Clients() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// Memory returns the use of the budget for clients.
func (s *Server) Memory() budget.Usage { return s.opts.Memory.Usage() }

// list returns the connections at this moment.
func (s *Server) list() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make([]*conn, 0, len(s.conns))
	for _, c := range s.conns {
		out = append(out, c)
	}
	return out
}

// Close stops accepting, lets pipelines that are being executed get their
// replies, and returns when all connections are closed.
func (s *Server) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.cancel()
	defer s.abortRequests()
	defer time.AfterFunc(forward.CloseGrace, s.abortRequests).Stop()
	for _, c := range s.list() {
		if !c.leave() {
			c.nc.SetReadDeadline(time.Now()) // ends the wait for the next command
		}
	}
	s.wait.Wait()
	s.opts.Blocked.Wait()
	s.coordinator.Wait()
	s.hub.Close()
}
