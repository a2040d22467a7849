package node

import (
	"cmp"
	"fmt"
	"net"

	"raftkv/kv/cluster/datadir"
)

// Behind NAT, in containers and behind mapped ports, a node's announced (advertised) addresses differ from those that
// it binds. In the operator's input, Config.Redis, HTTP and Peer are the addresses to bind. After resolveAnnounced they
// are the announced ones, and Config.bound has the bind addresses that differ.

// port refers to the configured and the saved addresses of one of the three listeners.
type port struct {
	flag            string
	addr, announced *string // in Config
	bound           *string // in Config
	savedAnnounced  string  // from node.json
	savedBound      string
}

func (c *Config) ports(id *datadir.Identity) []port {
	if id == nil {
		id = new(datadir.Identity)
	}
	return []port{
		{"redis", &c.Redis, &c.AnnounceRedis, &c.bound.Redis, id.Redis, id.Bound.Redis},
		{"http", &c.HTTP, &c.AnnounceHTTP, &c.bound.HTTP, id.HTTP, id.Bound.HTTP},
		{"peer", &c.Peer, &c.AnnouncePeer, &c.bound.Peer, id.Peer, id.Bound.Peer},
	}
}

// useSavedAddresses fills in missing addresses from node.json. A bind address that is given without an announced one is
// also announced.
func (c *Config) useSavedAddresses(id *datadir.Identity) {
	for _, p := range c.ports(id) {
		if *p.addr == "" && *p.announced == "" && p.savedBound != "" {
			*p.announced = p.savedAnnounced
		}
		*p.addr = cmp.Or(*p.addr, p.savedBound, p.savedAnnounced)
	}
}

// resolveAnnounced separates the bind addresses from the announced ones.
func (c *Config) resolveAnnounced() error {
	told := make(map[string]string)
	for _, p := range c.ports(nil) {
		if *p.announced != "" && *p.announced != *p.addr {
			*p.bound, *p.addr = c.listenAt(*p.addr), *p.announced
		}
		if other := told[*p.addr]; other != "" && c.bound != (datadir.Bound{}) {
			return fmt.Errorf("cannot announce the same address %s for both --%s and --%s: use different addresses", *p.addr, other, p.flag)
		}
		told[*p.addr] = p.flag
	}
	return nil
}

// listenAt returns the bind address for an announced address.
func (c *Config) listenAt(addr string) string {
	for _, p := range c.ports(nil) {
		if *p.bound != "" && *p.addr == addr {
			return *p.bound
		}
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	if own, _, err := net.SplitHostPort(c.Redis); c.Listen == "" && err == nil && own == host && c.bound.Redis != "" {
		host, _, _ = net.SplitHostPort(c.bound.Redis) // the address for reads from replicas
		return net.JoinHostPort(host, port)
	}
	return net.JoinHostPort(cmp.Or(c.Listen, host), port)
}

func (c *Config) announcedStandalone() string {
	return cmp.Or(c.AnnounceStandalone, c.announced(c.Standalone))
}

func (c *Config) announcedSentinel() string {
	return cmp.Or(c.AnnounceSentinel, c.announced(c.Sentinel))
}

// announced returns a bind address as Sentinel clients get it by default, or "". A wildcard host, and the host that the
// Redis port binds, are replaced by the announced host of the Redis port.
func (c *Config) announced(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	if bound, _, _ := net.SplitHostPort(c.bound.Redis); host == "" || host == bound || net.ParseIP(host).IsUnspecified() {
		host, _, _ = net.SplitHostPort(c.Redis)
	}
	return net.JoinHostPort(host, port)
}
