package node

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/cluster/join"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/httpapi"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/slottable"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/group"
	"raftkv/kv/replication/transport"
	"raftkv/kv/security/certs"
	"raftkv/shard"
)

// start brings the node up. If it fails, Close releases whatever has been opened. The order matters:
//
//   - The log opens first, so that any later failure is logged.
//   - The client ports open before the replicas, which can take minutes. Clients get LOADING meanwhile.
//   - The loops are created before the transport and the replicas, which may wake them, and run only once every
//     component exists.
func (n *Node) start(id *datadir.Identity) error {
	if err := n.openLog(); err != nil {
		return err
	}
	n.assemble(id)
	if err := n.openTrace(); err != nil {
		return err
	}
	n.logStart(id)
	if err := join.CheckRefusal(id, n.config.Dir); err != nil {
		return err
	}
	if err := n.loadCredentials(); err != nil {
		return err
	}
	n.assembleSecured(id)
	listeners, err := n.openListeners()
	if err != nil {
		return err
	}
	n.faults = n.newFaultInjector()
	n.time = timing.NewWallClock(n.now)
	loops := n.backgroundLoops()
	n.cluster.Transport, err = transport.Listen(n.transportOptions())
	if err == nil {
		err = n.member.RefuseCopy(n.ctx, n.config.listenAt(n.config.Peer))
	}
	if err == nil {
		err = n.member.FailBesideOlderPeer(n.ctx)
	}
	if err == nil {
		err = n.openAll()
	}
	if err != nil {
		closeListeners(listeners)
		return err
	}
	n.restarted = slices.ContainsFunc(n.cluster.Groups(), func(g *group.Group) bool { return g.ID() != shard.Controller })
	n.createServers()
	n.routes.Follow()
	for _, loop := range loops {
		n.loops.Go(func() { loop(n.ctx) })
	}
	n.serveListeners(listeners)
	n.loaded.Store(true)
	return nil
}

func (n *Node) openLog() error {
	level, err := logLevel(n.config.LogLevel)
	if err != nil {
		return err
	}
	path := filepath.Join(n.config.Dir, "log", "node.jsonl")
	n.events, err = eventlog.Open(eventlog.Options{
		Path: path, Node: n.config.ID, Level: level, MaxBytes: n.config.LogFileSize, Also: n.config.Console,
	})
	if err == nil {
		n.log = n.events.Logger()
	}
	return err
}

// traceFiles is how many rotated files of the trace are kept: under full load the
// last minutes, at rest the last hours.
const traceFiles = 3

func (n *Node) openTrace() (err error) {
	path := filepath.Join(n.config.Dir, "log", "trace.jsonl")
	n.trace, err = eventlog.OpenTracer(eventlog.Options{
		Path: path, Node: n.config.ID, MaxBytes: n.config.LogFileSize, Keep: traceFiles, Pulse: n.pulse,
	})
	if err == nil {
		n.trace.Follow(n.config.Trace)
		n.trace.SetSample(n.config.TraceSample)
		n.trace.Watch() // until a watcher has found the new process
	}
	return err
}

// logStart logs the start of the process, and warnings about its configuration.
func (n *Node) logStart(id *datadir.Identity) {
	n.log.Info(logline.Starting, "topic", "node", "version", n.config.Version, "pid", os.Getpid(), "dir", n.config.Dir,
		"redis", n.config.Redis, "http", n.config.HTTP, "peer", n.config.Peer, "incarnation", id.Incarnation, "cluster", id.Cluster)
	n.logDerivedLimit(n.config.MemoryPolicy)
	if addr := n.config.nowhere(); addr != "" {
		n.log.Warn("the node announces a wildcard address, which clients and other nodes cannot connect to: "+
			"give this machine's real address, and add --listen 0.0.0.0", "topic", "node", "addr", addr)
	}
	if n.config.Bootstrap && len(n.config.Join) == 0 && id.Cluster == "" {
		n.log.Warn("--bootstrap is ignored, because this folder was first started with --join: empty it to begin a cluster", "topic", "node")
	}
	if warning := n.OpenWarning(); warning != "" {
		n.log.Warn(warning, "topic", "node")
	}
}

// loadCredentials loads the TLS certificate, if any, and the cluster secret.
func (n *Node) loadCredentials() (err error) {
	if n.config.TLS.Given() {
		n.credentials, err = certs.Load(n.config.TLS, n.config.announcedHosts()...)
		if err != nil {
			return err
		}
		n.certificate.Credentials, n.certificate.Now, n.certificate.Log = n.credentials, n.config.Now, n.log
		n.certificate.Refresh()
	}
	n.keys, err = n.openKeys()
	return err
}

// createServers creates the Redis server, and replaces the HTTP port's LOADING handler with the API.
func (n *Node) createServers() {
	memory := budget.New(n.clientMemory())
	n.redis = redisserver.New(clusterEndpoint{n.routes, n.endpointBase()}, redisserver.Options{
		Addr: n.config.Redis, Forwarding: slottable.Standalone{Routes: n.routes}, Sentinel: n.routes, SentinelPort: n.config.Sentinel != "",
		Leader: func(slot uint16) routing.RemoteGroup { return n.routes.Remote(n.routes.Owner(slot)) }, ReadLarge: n.readLarge,
		MaxCommand: n.config.MaxCommand, FreeMemory: n.evictor.FreeMemory, Stores: n.routes.Stores,
		MaxClients: n.config.MaxClients, IdleTimeout: n.config.IdleTimeout, MaxValue: n.config.MaxValue,
		ClientFaults: n.faults.ClientFaults(), Memory: memory,
		Access: n.gate, Hurry: n.hurry.begin, Version: n.config.Version, Now: n.now, Faults: n.faults, Logger: n.log, Trace: n.trace,
		Tracking: n.subscriptions.Tracking, Blocked: n.subscriptions.Blocked, AskOthers: n.subscriptions.AskOthers,
		PrepareBroadcast: n.subscriptions.PrepareBroadcast,
		NoEventLoops:     n.config.VirtualTime, Cluster: n.routes, Limits: n.commandLimits, OnPhase: n.reachPhase,
	})
	n.subscriptions.SetClients(n.redis)
	n.SetClients(n.redis)
	n.answering.Store(n.redis)
	n.metrics.Watch(n.MetricSources())
	var page http.Handler
	if n.config.Page != nil {
		page = n.config.Page(n.config.ID, n.config.HTTP, n.config.hostNames(), n.gate, n.ctx.Done())
	}
	n.handler.set(httpapi.New(httpEndpoint{n, n.StatusReporter, n.orders, n.secrets, n.faults, n.subscriptions}, httpapi.Options{
		Cluster: n.folder.Cluster, Page: page, Guard: n.originGuard(), Access: n.gate, ProtectStatus: n.config.ProtectStatus,
		MaxValue: n.config.MaxValue, Metrics: n.metrics.Gatherer(), Pprof: n.config.Pprof, Logger: n.log, Stopping: n.ctx.Done(),
		TraceIdle: n.trace.Watch, Memory: memory,
	}))
}
