package node

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
)

// flagAddr is an address with the flag that gave it.
type flagAddr struct{ flag, addr string }

// checkUsableAddrs refuses addresses that cannot work on any machine. It follows fill, and looks up no host name. Open does not call
// it: a node fails at a bad address of its own anyway, and gets along without one that it would only dial or announce.
func (c *Config) checkUsableAddrs() error {
	var bound []flagAddr
	own := []flagAddr{
		{"redis", c.Redis}, {"http", c.HTTP}, {"peer", c.Peer},
		{"standalone-addr", c.Standalone}, {"sentinel-addr", c.Sentinel}, {"replica", c.Replica},
	}
	for _, a := range own {
		if a.addr == "" {
			continue
		}
		a.addr = c.listenAt(a.addr)
		if err := checkHostPort(a, true); err != nil {
			return err
		}
		for _, other := range bound {
			if sameSocket(other.addr, a.addr) {
				return fmt.Errorf("--%s and --%s cannot use the same address %s", other.flag, a.flag, a.addr)
			}
		}
		bound = append(bound, a)
	}
	var errs []error
	for _, a := range own {
		if a.addr != "" {
			errs = append(errs, checkHostPort(a, true))
		}
	}
	for _, a := range []flagAddr{
		{"announce-redis", c.AnnounceRedis}, {"announce-http", c.AnnounceHTTP}, {"announce-peer", c.AnnouncePeer},
		{"announce-standalone", c.AnnounceStandalone}, {"announce-sentinel", c.AnnounceSentinel},
	} {
		if err := checkHostPort(a, false); a.addr != "" && err != nil {
			return err
		}
	}
	for _, addr := range c.Join {
		errs = append(errs, checkHostPort(flagAddr{"join", addr}, false))
		for _, a := range own {
			if a.addr != "" && a.addr == addr && a.flag != "peer" {
				errs = append(errs, fmt.Errorf("invalid --join %s: that is this node's --%s, and not a peer address", addr, a.flag))
			}
		}
	}
	return errors.Join(errs...)
}

var (
	hostName  = regexp.MustCompile(`^([\pL\pN_-]+\.?)*$`)
	looksIPv4 = regexp.MustCompile(`^\d+(\.\d+){3,}$`)
)

// checkHostPort checks the syntax of an address. Port 0 is valid only for a listener.
func checkHostPort(a flagAddr, listens bool) error {
	host, port, err := net.SplitHostPort(a.addr)
	if err != nil {
		return fmt.Errorf("invalid --%s %s: expected host:port", a.flag, a.addr)
	}
	if number, err := net.LookupPort("tcp", port); err != nil || port == "" || number == 0 && !listens {
		return fmt.Errorf("invalid --%s %s: the port must be from 1 to 65535", a.flag, a.addr)
	}
	ip, _, _ := strings.Cut(host, "%") // without the zone
	if net.ParseIP(ip) == nil && (!hostName.MatchString(host) || looksIPv4.MatchString(host)) {
		return fmt.Errorf("invalid --%s %s: %q is neither a host name nor an IP address", a.flag, a.addr, host)
	}
	return nil
}

// sameSocket reports whether listeners at two valid addresses would conflict.
func sameSocket(a, b string) bool {
	split := func(addr string) (host string, port int) {
		host, service, _ := net.SplitHostPort(addr)
		port, _ = net.LookupPort("tcp", service)
		if strings.EqualFold(host, "localhost") {
			host = "127.0.0.1"
		}
		if net.ParseIP(host).IsUnspecified() {
			host = ""
		}
		return host, port
	}
	hostA, portA := split(a)
	hostB, portB := split(b)
	return portA == portB && portA != 0 && (strings.EqualFold(hostA, hostB) || hostA == "" || hostB == "")
}
