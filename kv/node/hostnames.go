package node

import (
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"raftkv/kv/security/crossorigin"
	"raftkv/shard/agreed"
)

// hostNames lists the names that the node accepts in the HTTP Host header.
func (c *Config) hostNames() []string {
	names := append([]string{c.ID}, c.HTTPNames...)
	if own, err := os.Hostname(); err == nil {
		names = append(names, own)
	}
	names = append(names, c.announcedHosts()...)
	slices.Sort(names)
	return slices.Compact(names)
}

// announcedHosts returns the hosts that clients and peers dial.
func (c *Config) announcedHosts() (hosts []string) {
	for _, addr := range []string{c.Redis, c.HTTP, c.Peer} {
		if host, _, err := net.SplitHostPort(addr); err == nil && host != "" {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// originGuard protects the HTTP API from cross-origin requests and DNS rebinding. With a password any host name is
// accepted, because a foreign page does not know the password.
func (n *Node) originGuard() crossorigin.Guard {
	g := crossorigin.Guard{Names: n.config.hostNames()}
	if n.config.Password != "" {
		g.Spare = func(string) bool { return true }
	} else if !isLoopback(n.config.listenAt(n.config.HTTP)) {
		var told atomic.Int64 // Unix time
		g.Spare = func(name string) bool {
			if n.cluster.FeatureLevel() >= agreed.HostCheckLevel {
				return false
			}
			if now, last := time.Now().Unix(), told.Load(); now-last >= 3600 && told.CompareAndSwap(last, now) {
				n.log.Warn("HTTP clients call this node by a name that it does not know; after the next upgrade it will refuse that, since a foreign page may have made the name point here: list it with --http-names, or set a password",
					"topic", "server", "name", name)
			}
			return true
		}
	}
	return g
}

// isLoopback reports whether addr is reachable only from this machine.
func isLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	ip := net.ParseIP(host)
	return err == nil && (host == "localhost" || ip != nil && ip.IsLoopback())
}
