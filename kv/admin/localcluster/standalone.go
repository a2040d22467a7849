package localcluster

import (
	"fmt"
	"net"
	"slices"
	"strconv"
)

// standalonePort is the first port tried for standalone addresses, at which a node acts as a single Redis server.
const standalonePort = 6001

// standaloneVariable is a flag of `raftkv serve`, which earlier programs do not know.
const standaloneVariable = flagVariables + "STANDALONE_ADDR="

// Standalone gives each node that lacks one an address for clients without cluster support. With port 0 it picks free
// ports, which may change later if they are taken. Otherwise it counts up from port, and the addresses never move.
func (c *Cluster) Standalone(port int) error {
	return c.update(func(f *file) error {
		free := standalonePort
		for free+len(f.Nodes) < 65535 && !allFree(free, len(f.Nodes)) {
			free += portStep
		}
		for i := range f.Nodes {
			n := &f.Nodes[i]
			switch {
			case port == 0 && n.Standalone == "":
				n.Standalone = f.freeStandalone(free + i)
			case port != 0:
				addr := local(port + i)
				if n.State() == Dead && !isFree(addr) {
					return fmt.Errorf("nothing was started: address %s is already in use; choose another --standalone-port", addr)
				}
				if slices.ContainsFunc(f.Nodes, func(o Node) bool { return addr == o.Redis || addr == o.HTTP || addr == o.Peer }) {
					return fmt.Errorf("nothing was started: the cluster needs address %s for another port; "+
						"choose another --standalone-port", addr)
				}
				n.Standalone, n.StandaloneChosen = addr, true
			}
		}
		return nil
	})
}

// allFree reports whether nothing listens on any of n ports.
func allFree(first, n int) bool {
	for port := first; port < first+n; port++ {
		if !isFree(local(port)) {
			return false
		}
	}
	return true
}

// freeStandalone returns an address on which nothing listens, from a port on, or "" if there is none.
func (f *file) freeStandalone(from int) string {
	var taken []string
	for _, n := range f.Nodes {
		taken = append(taken, n.Redis, n.HTTP, n.Peer, n.Standalone)
	}
	for port := from; port <= 65535; port += portStep {
		if addr := local(port); !slices.Contains(taken, addr) && isFree(addr) {
			return addr
		}
	}
	return ""
}

// standaloneEnv returns the environment variable with a node's standalone address. It picks a new address if the old
// one is taken, unless the user chose it.
func (f *file) standaloneEnv(n *Node) []string {
	if n.Standalone == "" {
		return nil
	}
	if !n.StandaloneChosen && !isFree(n.Standalone) {
		_, text, _ := net.SplitHostPort(n.Standalone)
		port, _ := strconv.Atoi(text)
		if n.Standalone = f.freeStandalone(port + portStep); n.Standalone == "" {
			return nil
		}
	}
	return []string{standaloneVariable + n.Standalone}
}
