package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/adminops"
	"raftkv/kv/cluster/balancer"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/cluster/eviction"
	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/cluster/join"
	"raftkv/kv/cluster/membership"
	"raftkv/kv/cluster/migration"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/cluster/view"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/settings"
	"raftkv/kv/frontend/slottable"
	"raftkv/kv/frontend/subscriptions"
	"raftkv/kv/node/diagnostics"
	"raftkv/kv/node/metrics"
	"raftkv/kv/platform/diskfile"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/memory"
	"raftkv/kv/platform/timing"
	"raftkv/kv/security/access"
	"raftkv/kv/security/certs"
	"raftkv/kv/security/clustersecret"
)

// Node is a running server process. Several may run in one process, each with
// its own folder and ports. Its methods may be called from any goroutine.
type Node struct {
	*diagnostics.StatusReporter // what is told of it

	config    Config
	reloaded  atomic.Pointer[Reloadable]   // what Reload was given last, if it was called
	resized   atomic.Pointer[memory.Share] // see SetMemory; nil: as in config
	lock      *os.File
	lockCheck *datadir.LockCheck // only watchDataDir uses it
	events    *eventlog.Log
	trace     *eventlog.Tracer
	log       *slog.Logger
	metrics   *metrics.Metrics
	pulse     *timing.Pulse
	hurry     hurry
	started   time.Time
	restarted bool              // it had replicas of data groups at its start
	time      *timing.WallClock // by which keys expire

	// What the node and its cluster are: all parts ask these.
	folder   *datadir.Folder
	cluster  *view.View
	retryLog *eventlog.RetryLog

	// The parts; assemble puts them together.
	routes        *slottable.Routes
	member        *join.Member
	tender        *membership.Tender
	slotChecker   *membership.SlotChecker
	moves         *migration.Mover
	control       *balancer.Controller
	orders        *adminops.Orders
	settings      *settings.ClusterSettings
	evictor       *eviction.Evictor
	gate          *access.Authenticator
	subscriptions *subscriptions.Manager
	secrets       *join.SecretDistributor
	faults        *faultcontrol.Injector
	health        *diagnostics.HealthMonitor

	credentials *certs.Credentials // for TLS; nil: none is spoken
	certificate diagnostics.Certificate
	keys        *clustersecret.Keys // what this node proves to others
	redis       *redisserver.Server
	answering   atomic.Pointer[redisserver.Server] // redis, for other nodes: they ask before it is there
	http        *http.Server
	handler     swappableHandler // of http
	opening     atomic.Int32     // how many replicas the folder has, when the node starts
	loaded      atomic.Bool      // clients no longer get LOADING

	board      *reports.Board // of use on the controller's leader
	reporting  atomic.Pointer[context.CancelFunc]
	reportWake chan struct{}     // ends reportLoop's pause after a failure
	reportTerm atomic.Uint64     // of the controller that the latest report was sent to
	feed       reports.Feed      // events, of the whole cluster
	faultNews  reports.FaultNews // what began or ended here, and was not told yet
	ledAt      atomic.Int64      // when this node began to lead group 0, Unix time in ms
	followed   uint64            // followMap's: the epoch of the last map that it has read
	hurt       *hurt             // alignController's, or nil
	diverged   map[uint32]hurt   // alignReplicas's, by group: see closeDiverged
	damages    sync.Map          // groups whose replica here stays closed, since it may be the last copy

	wakes    []chan struct{} // capacity 1 each: something may have changed
	failed   atomic.Pointer[error]
	fatal    chan struct{} // closed when failed is set
	ctx      context.Context
	cancel   context.CancelFunc
	loops    sync.WaitGroup // the loops
	tasks    sync.WaitGroup // the listeners
	leaving  atomic.Bool    // it hands over what it leads, and ends
	closing  sync.Once
	closeErr error
}

// Open starts a node. It returns when the node listens; use Ready to know
// whether it serves.
func Open(config Config) (*Node, error) {
	if config.Dir == "" {
		return nil, errors.New("a data folder is needed: --data DIR")
	}
	if err := diskfile.MkdirAll(config.Dir); err != nil {
		return nil, err
	}
	lock, err := datadir.Lock(config.Dir)
	if err != nil {
		return nil, err
	}
	lockCheck := datadir.NewLockCheck(lock)
	if _, err := datadir.FinishRecovery(config.Dir); err != nil { // one that a crash has cut short
		lock.Close()
		return nil, err
	}
	exposed := datadir.RestrictPermissions(config.Dir)
	newPulse := timing.New
	if config.VirtualTime {
		newPulse = timing.Portable
	}
	n := &Node{
		lock:      lock,
		lockCheck: lockCheck,
		pulse:     newPulse(),
		started:   time.Now(),
		fatal:     make(chan struct{}),
	}
	n.diverged = make(map[uint32]hurt)
	n.board = reports.New(n.pulse, n.tell)
	n.hurry.processors = config.HurryProcessors
	n.ctx, n.cancel = context.WithCancel(context.Background())
	var id *datadir.Identity
	if n.config, id, err = settle(config); err == nil {
		err = n.start(id)
	}
	if err == nil && exposed != nil {
		n.log.Warn("other users of this machine may read the node's files: take that right from them, or let the node's user own the folder", "topic", "node", "error", exposed)
	}
	if err != nil {
		if n.log != nil {
			n.log.Error(logline.CannotStart, "topic", "node", "error", err)
		}
		n.Close()
		return nil, err
	}
	return n, nil
}

// settle joins the configuration with what the folder remembers.
func settle(c Config) (Config, *datadir.Identity, error) {
	token, err := c.useToken()
	if err != nil {
		return c, nil, err
	}
	id, err := datadir.ReadIdentity(c.Dir)
	if err != nil {
		return c, nil, err
	}
	if id != nil {
		if c.ID != "" && c.ID != id.ID {
			return c, nil, fmt.Errorf("the data folder %s belongs to node %s, not to %s", c.Dir, id.ID, c.ID)
		}
		c.ID = id.ID
		c.useSavedAddresses(id)
		if err := c.fill(); err != nil {
			return c, nil, err
		}
		return c, id, errors.Join(id.ApplyProtection(c.Dir, c.protection()), saveTokenSecret(id, c.Dir, token))
	}
	if datadir.HasGroups(c.Dir) {
		return c, nil, fmt.Errorf("%s is missing, though the folder has data: put it back from a copy. If the cluster's other nodes live, move the whole folder away instead and start the node again: it gets its data from them", datadir.IdentityPath(c.Dir))
	}
	if err := c.fill(); err != nil {
		return c, nil, err
	}
	switch {
	case c.ID == "":
		return c, nil, errors.New("a new node needs a name: --id n1")
	case !c.Bootstrap && len(c.Join) == 0:
		return c, nil, fmt.Errorf("the data folder %s is new: say --bootstrap to begin a cluster with this node, or enter one with --join HOST:PORT (a peer address) or --join-token-file FILE (`raftkv node invite` prints the token)", c.Dir)
	}
	id = &datadir.Identity{
		Format: datadir.IdentityFormat, ID: c.ID, Incarnation: kv.RandomHex(8),
		Redis: c.Redis, HTTP: c.HTTP, Peer: c.Peer, Bound: c.bound, Peers: c.Join,
		Protection: (*datadir.Protection)(nil).With(c.protection()),
	}
	if c.Bootstrap && len(c.Join) == 0 {
		c.newCluster(id)
	}
	if err := saveTokenSecret(id, c.Dir, token); err != nil {
		return c, nil, err
	}
	return c, id, id.Write(c.Dir)
}

// OpenWarning says that whoever reaches the node over the network may do everything, if that
// is so, and otherwise nothing.
func (n *Node) OpenWarning() string { return n.config.openWarning() }

// ID returns the node's name.
func (n *Node) ID() string { return n.config.ID }

// fail stops the node for good; Wait returns err. It does not block.
func (n *Node) fail(err error) {
	if n.failed.CompareAndSwap(nil, &err) {
		close(n.fatal)
	}
}

// Failure returns why the node had to stop, or nil.
func (n *Node) Failure() error {
	if p := n.failed.Load(); p != nil {
		return *p
	}
	return nil
}

// Wait returns when the node must stop for good, with the reason, or when ctx
// ends.
func (n *Node) Wait(ctx context.Context) error {
	select {
	case <-n.fatal:
		return n.Failure()
	case <-ctx.Done():
		return nil
	}
}
