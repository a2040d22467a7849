// Package crossorigin keeps pages of other sites from using a server by way of a browser that
// reaches it. Such a page can send requests to any address; and with a name of its own that it
// makes point at the server, it could read the answers, too.
package crossorigin

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// Guard finds requests that pages of other sites make. The zero Guard takes requests for IP
// addresses and localhost alone. Its methods may be called from any goroutine.
type Guard struct {
	// Names are further host names of the server. They must be names that an attacker cannot rebind.
	Names []string
	// Spare is asked for a request for any other name, and tells whether to let it pass; nil: no
	// such request passes.
	Spare func(name string) bool
}

// Check returns nil unless a page of another site may be behind the request. The error says what
// to do instead.
func (g *Guard) Check(r *http.Request) error {
	if name := nameOf(r.Host); !g.knows(name) && (g.Spare == nil || !g.Spare(name)) {
		return fmt.Errorf("the host name %q is not allowed: use the server's IP address, or add the name to `raftkv serve --http-names`", name)
	}
	if isForeign(r) {
		return fmt.Errorf("cross-origin requests are not allowed")
	}
	return nil
}

func (g *Guard) knows(name string) bool {
	if _, err := netip.ParseAddr(name); err == nil || name == "localhost" {
		return true
	}
	return name != "" && slices.ContainsFunc(g.Names, func(n string) bool { return strings.EqualFold(strings.TrimSuffix(n, "."), name) })
}

// nameOf returns the host name, in lower case, of a host with or without a port.
func nameOf(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
}

// isForeign reports whether a browser sends the request for another site's page. Other programs send none of these
// headers. Following a link does not count, because the linking page cannot read the response.
func isForeign(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "":
	case "same-origin", "none":
		return false
	default:
		followed := r.Header.Get("Sec-Fetch-Mode") == "navigate" && r.Header.Get("Sec-Fetch-Dest") == "document"
		return !followed || r.Method != http.MethodGet
	}
	origin := r.Header.Get("Origin")
	if origin == "" {
		return false
	}
	from, err := url.Parse(origin)
	return err != nil || !strings.EqualFold(from.Host, r.Host)
}
