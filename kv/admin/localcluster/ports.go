package localcluster

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// CheckPorts fails if an address cannot be listened on that a node needs which
// does not run, and names all of them, and who has them as far as that can be seen. It
// looks at the nodes named, or at all.
//
// If no node of the folder runs, the other nodes' peer ports must be free too. They may belong to a copy of the folder, whose
// cluster a started node would join with outdated votes and entries.
func (c *Cluster) CheckPorts(ids ...string) error {
	f, err := c.read()
	if err != nil {
		return err
	}
	taken := make(map[string][]int) // ports, by who has them
	var other []string
	var by []listener
	unused, standaloneTaken := !f.inUse(), false
	for _, n := range f.Nodes {
		selected := len(ids) == 0 || slices.Contains(ids, n.ID)
		if n.State() != Dead || !selected && (!unused || !n.hasData()) {
			continue
		}
		for _, a := range n.fixedAddrs() {
			if !selected && a.addr != n.Peer {
				continue
			}
			switch err := CheckFree(a.addr); {
			case err == nil:
			case errors.Is(err, syscall.EADDRINUSE):
				name := "another process"
				if who, ok := listenerOn(a.addr); ok {
					by = append(by, who)
					name = who.String()
				}
				_, port, _ := net.SplitHostPort(a.addr) // somebody listens there
				number, _ := strconv.Atoi(port)
				taken[name] = append(taken[name], number)
				standaloneTaken = standaloneTaken || a.addr == n.Standalone
			default:
				other = append(other, fmt.Sprintf("%s of %s: %v", a.name, n.ID, err))
			}
		}
	}
	switch {
	case len(taken) > 0:
		var users []string
		for _, name := range slices.Sorted(maps.Keys(taken)) {
			users = append(users, name+" uses "+runs(taken[name]))
		}
		cure := advice(by, f.begun())
		if standaloneTaken {
			cure += "; to move the standalone ports, start the cluster with another --standalone-port"
		}
		return fmt.Errorf("required ports are in use, so nothing was started: %s; %s", strings.Join(users, ", "), cure)
	case len(other) > 0:
		return fmt.Errorf("cannot listen on the required ports, so nothing was started: %s", strings.Join(other, ", "))
	}
	return nil
}

type namedAddr struct{ name, addr string }

// fixedAddrs returns the addresses without which the node does not start.
func (n *Node) fixedAddrs() []namedAddr {
	addrs := []namedAddr{{"redis", n.Redis}, {"http", n.HTTP}, {"peer", n.Peer}}
	if n.StandaloneChosen && n.Standalone != "" {
		addrs = append(addrs, namedAddr{"standalone", n.Standalone})
	}
	return addrs
}

// runs names ports, those that follow each other in one: port 7001; ports 7001-7003, 8001.
func runs(ports []int) string {
	slices.Sort(ports)
	var out []string
	for i := 0; i < len(ports); {
		last := i
		for last+1 < len(ports) && ports[last+1] == ports[last]+1 {
			last++
		}
		text := strconv.Itoa(ports[i])
		if last > i {
			text += "-" + strconv.Itoa(ports[last])
		}
		out = append(out, text)
		i = last + 1
	}
	if len(ports) == 1 {
		return "port " + out[0]
	}
	return "ports " + strings.Join(out, ", ")
}

// advice says what to do about ports that others have.
func advice(by []listener, begun bool) string {
	text := "stop the process that uses them"
	if len(by) == 0 {
		text += " (`lsof -i :PORT` names it)"
	}
	for _, who := range by {
		if who.cluster != "" {
			text = "stop it with `raftkv down --data " + ShellQuote(who.cluster) + "`"
			break
		}
	}
	if begun {
		return text // a cluster keeps its addresses
	}
	return "use --ports auto, choose other ports with --redis-port, --http-port and --peer-port, or " + text
}
