package node

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"runtime"
	"time"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/platform/memory"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/group"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/replication/transport"
	"raftkv/kv/security/access"
	"raftkv/kv/security/certs"
	"raftkv/kv/security/password"
	"raftkv/shard/controller"
)

// Config says how a node runs. Fill fills in what is left out.
type Config struct {
	// ID names the node in the cluster for good: letters, digits, - and _.
	// Empty: as recorded in Dir.
	ID string
	// Dir is the data folder. Two nodes must never share one.
	Dir string

	// Redis, HTTP and Peer are the addresses to listen on, host:port. They are
	// also told to others, so the host must be one that others reach.
	Redis, HTTP, Peer string
	// Listen is the host to listen on instead, at the same ports, where this machine does
	// not have the address that others reach it by; empty: those of the addresses.
	Listen string
	// AnnounceRedis, AnnounceHTTP and AnnouncePeer are told to others instead of the addresses
	// above, at which the node only listens then; empty: those.
	AnnounceRedis, AnnounceHTTP, AnnouncePeer string
	bound                                     datadir.Bound // set by announce

	// Bootstrap makes a new cluster with this node as its only member; Join
	// makes it a member of the cluster that has a node with one of these peer
	// addresses. With both, the first node of Join makes a cluster if all others
	// say that they have none. Both are ignored once the folder belongs to a cluster.
	Bootstrap bool
	Join      []string
	// JoinToken is a clustersecret.Token in words: where to join, and the right to.
	JoinToken string
	invited   string // the cluster that it is of

	// Groups is how many groups the cluster that Bootstrap makes begins with, 0 for
	// as many as nodes; they are made when it has InitialNodes nodes. Both are
	// ignored later on.
	Groups       int
	InitialNodes int
	// Copies is how many replicas each of its groups is to have, 0 for the usual number.
	Copies int

	LogStore string // "wal" or "boltdb"
	Profile  string // "local" or "wan": how quickly elections happen

	Reloadable

	MaxValue int // largest value in bytes
	// MaxCommand bounds a command, a transaction, or the keys and writes of a script, in bytes; 0: the default.
	MaxCommand int
	// Memory is the node's share of its container or machine at the start; see also Node.SetMemory. The node does not measure it, so
	// that tests and simulations do not depend on their machine.
	Memory memory.Share
	// ClientMemory bounds the memory of all clients' commands, replies and messages, in bytes; 0: see defaultClientMemory.
	ClientMemory int64
	// IdleTimeout closes Redis connections of clients that have sent nothing for so long; 0: never.
	IdleTimeout time.Duration
	MinFree     uint64 // bytes of free disk below which writes are refused

	// ReplayBudget bounds how long replaying the log may take after a restart:
	// a snapshot is taken when it would take longer. Negative: never.
	// 0: DefaultReplayBudget, as a soft budget (snapshot.Policy).
	ReplayBudget time.Duration
	// History bounds what all replicas of the node keep of their past. The zero value keeps nothing.
	History archive.Limits
	// LogFileSize is the size at which the log and the trace are rotated; 0: the default.
	LogFileSize int64
	// Console, if set, gets a copy of the log's warnings, errors and changes of leader.
	Console io.Writer
	// HangTimeout is how long the disk may not answer before the node stops.
	HangTimeout time.Duration

	// HurryProcessors is how many threads run Go code at a time while it replays a
	// log, or somebody asks for it (Node.Hurry). 0: as many as always.
	HurryProcessors int

	Password string // of the user default, who may do everything; empty: nobody is asked
	// Passwords are given instead of Password if they may change. Nil: Password alone.
	Passwords *password.Source
	// NewProtection permits a password and TLS other than those that the cluster was founded
	// with, or none: what is given here becomes the cluster's.
	NewProtection bool
	// ProtectStatus asks for a password over HTTP wherever that is not /healthz or /readyz.
	ProtectStatus bool
	Version       string // of the program
	// HTTPNames are host names of the HTTP port, besides the hosts of the addresses: requests for
	// keys under other names may be those of foreign pages.
	HTTPNames []string
	// Page, if set, makes what answers GET / and all below /page/ at the HTTP port. It gets the
	// node's name, HTTP address and host names, who may do what there, and a channel that
	// closes when the node stops.
	Page  func(id, addr string, names []string, gate *access.Authenticator, stopping <-chan struct{}) http.Handler
	Pprof bool // serve Go's profiles over HTTP
	// Poisoned, if set, is called before the node applies an entry in which earlier starts have died.
	// The log is written asynchronously, so its line may be lost.
	Poisoned func(Poison)
	// TLS are the node's certificates, for all its ports; none: plain TCP.
	TLS certs.Files
	// Insecure permits addresses that other machines reach, without TLS and a password.
	Insecure bool

	// Network opens all of the node's ports and its connections to other nodes; nil: transport.TCP.
	Network transport.Network
	// VirtualTime is for a node in a testing/synctest bubble. It avoids timerfd and epoll, whose waits would stop the clock.
	VirtualTime bool
	// Now is the wall clock; tests may set their own.
	Now func() time.Time
	// AdvertiseReplicas shows clients the replicas of each group beside its leader, for
	// those that spread their reads. The node then has a second address for them, Replica;
	// empty: at the port of Redis + 10000, or at a free one.
	AdvertiseReplicas bool
	Replica           string
	// Standalone is an address for clients that know nothing of clusters: there the node is one server that
	// has all keys. Empty: there is none.
	Standalone string
	// AnnounceStandalone is given to Sentinel clients instead of Standalone; empty: see announced.
	AnnounceStandalone string
	// Sentinel is an address that is only a Sentinel; empty: Standalone is one, too. AnnounceSentinel is as AnnounceStandalone.
	Sentinel, AnnounceSentinel string
	// Failpoint, if set, stops migrations that this node drives before the steps of
	// these names (a,b) until a file allows them to go on: see package migration. For tests.
	Failpoint string
	// Faults permits faults to be injected: see package faultinject. A node whose faults
	// are not enabled refuses them.
	Faults bool
	// Processes, if set, lets clients kill, pause and restart nodes through this one.
	Processes faultcontrol.Processes
	onPhase   func(txn.Phase) // for tests: see txn.Options
	level     int             // for tests: the feature level of a new cluster, if not the newest
	noTending func() bool     // for tests: while it returns true, the tender does nothing, as if it were busy
	// Unsafe names a rule that the node breaks, see faultcontrol.Unsafes; empty: none. It is refused
	// unless Faults is set.
	Unsafe string
	// DiskFaults, if set, lets tests make the disk fail.
	DiskFaults raftlog.Faults
}

// Defaults of a node.
const (
	DefaultRedis        = "127.0.0.1:7001"
	DefaultHTTP         = "127.0.0.1:8001"
	DefaultPeer         = "127.0.0.1:9001"
	DefaultMaxClients   = 10000
	DefaultMinFree      = 128 << 20
	DefaultReplayBudget = time.Second
	DefaultHangTimeout  = 10 * time.Second
	DefaultReplaceAfter = 5 * time.Minute
)

// DefaultHistory keeps what a mistake needs to be noticed, in less room than a log may take.
var DefaultHistory = archive.Limits{Age: time.Hour, Bytes: 1 << 30}

// maxGroups is more than anybody wants on one node to begin with: each costs
// files, memory and heartbeats.
const maxGroups = 1024

var validID = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// fill sets defaults and checks what was given.
func (c *Config) fill() error {
	c.Redis = cmp.Or(c.Redis, DefaultRedis)
	c.HTTP = cmp.Or(c.HTTP, DefaultHTTP)
	c.Peer = cmp.Or(c.Peer, DefaultPeer)
	c.LogStore = cmp.Or(c.LogStore, "wal")
	c.Profile = cmp.Or(c.Profile, "local")
	c.Reloadable.fill()
	c.MaxValue = cmp.Or(c.MaxValue, limits.DefaultMaxValue)
	c.MinFree = cmp.Or(c.MinFree, DefaultMinFree)
	c.HangTimeout = cmp.Or(c.HangTimeout, DefaultHangTimeout)
	c.Version = cmp.Or(c.Version, "dev "+runtime.Version())
	if c.Passwords == nil {
		c.Passwords = password.Fixed(c.Password)
	}
	c.Password = c.Passwords.Newest()
	if c.Network == nil {
		c.Network = transport.TCP
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if err := faultcontrol.CheckUnsafe(c.Unsafe, c.Faults); err != nil {
		return err
	}
	if c.MaxCommand != 0 && (c.MaxCommand < MinCommandLimit || c.MaxCommand > group.MaxProposal) {
		return fmt.Errorf("--max-command of %d bytes: must be from %dmb to %dmb", c.MaxCommand, MinCommandLimit>>20, group.MaxProposal>>20)
	}
	if c.Dir == "" {
		return errors.New("a data folder is needed: --data DIR")
	}
	if c.ID != "" && !validID.MatchString(c.ID) {
		return fmt.Errorf("node id %q: use up to 64 letters, digits, - and _", c.ID)
	}
	if _, ok := group.Timings[c.Profile]; !ok {
		return fmt.Errorf("profile %q: expected local or wan", c.Profile)
	}
	if err := c.fillInitialNodes(); err != nil {
		return err
	}
	if c.Groups < 0 || c.Groups > maxGroups || c.InitialNodes < 1 {
		return fmt.Errorf("--groups %d, --initial-nodes %d: expected up to %d groups (0: one per node) and at least 1 node",
			c.Groups, c.InitialNodes, maxGroups)
	}
	if err := controller.CheckCopies(c.Copies); c.Copies != 0 && err != nil {
		return err
	}
	if err := c.resolveAnnounced(); err != nil {
		return err
	}
	for _, a := range []struct{ flag, addr string }{{"--redis", c.Redis}, {"--http", c.HTTP}, {"--peer", c.Peer}} {
		if err := c.checkAddr(a.flag, a.addr); err != nil {
			return err
		}
		if err := c.checkAddr("--listen: "+a.flag, c.listenAt(a.addr)); err != nil {
			return err
		}
	}
	for _, a := range []struct{ name, addr, announced string }{
		{"standalone", c.Standalone, c.AnnounceStandalone}, {"sentinel", c.Sentinel, c.AnnounceSentinel},
	} {
		flag := "--" + a.name + "-addr"
		if a.addr != "" {
			if err := cmp.Or(c.checkAddr(flag, a.addr), c.checkAddr("--listen: "+flag, c.listenAt(a.addr))); err != nil {
				return err
			}
		}
		if _, _, err := net.SplitHostPort(a.announced); a.announced != "" && (err != nil || a.addr == "") {
			return fmt.Errorf("--announce-%s takes host:port, and needs %s", a.name, flag)
		}
	}
	if c.Sentinel != "" && c.Standalone == "" {
		return errors.New("--sentinel-addr needs --standalone-addr: Sentinels name that address as the master")
	}
	return c.checkReplica()
}

// protection is what the node was given to protect its ports.
func (c *Config) protection() datadir.SecurityFlags {
	return datadir.SecurityFlags{TLS: c.TLS.Given(), Passwords: c.Passwords.Valid(), Override: c.NewProtection}
}

// nowhere returns the first address that others cannot reach the node by, or "".
func (c *Config) nowhere() string {
	for _, addr := range []string{c.Redis, c.HTTP, c.Peer} {
		host, _, err := net.SplitHostPort(addr)
		if ip := net.ParseIP(host); err == nil && (host == "" || ip != nil && ip.IsUnspecified()) {
			return addr
		}
	}
	return ""
}

// openWarning says that whoever reaches the node over the network may do everything, or "".
func (c *Config) openWarning() string {
	if c.Password != "" {
		return ""
	}
	for _, addr := range []string{c.Redis, c.HTTP, c.Peer, c.Standalone, c.Sentinel} {
		if addr = c.listenAt(addr); addr != "" && !isLoopback(addr) {
			return "other machines reach this node at " + addr + ", and it has no password: whoever does may read and change everything and add nodes; set RAFTKV_PASSWORD on all nodes"
		}
	}
	return ""
}

func (c *Config) checkAddr(flag, addr string) error {
	if _, _, err := net.SplitHostPort(addr); err != nil {
		return fmt.Errorf("%s %s: want host:port: %w", flag, addr, err)
	}
	if c.Insecure || c.TLS.Given() && c.Password != "" {
		return nil
	}
	if isLoopback(addr) {
		return nil
	}
	return fmt.Errorf("%s %s is reachable from other machines: that takes TLS (--tls-cert, --tls-key and --tls-ca; `raftkv cert` makes the files) and a password (RAFTKV_PASSWORD), or --insecure in a network that you trust", flag, addr)
}
