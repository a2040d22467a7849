package transport

import "slices"

// Refusal is the error of all traffic with a node that this one does not work with. Only Control still reaches that node.
type Refusal struct {
	Node, Addr string
	Reason     string
}

func (r Refusal) Error() string { return r.Reason }

// Refuse replaces the refused nodes, and closes the connections to them. Their own connections end at the next request.
func (t *Transport) Refuse(nodes []Refusal) {
	t.refused.Store(&nodes)
	for _, r := range nodes {
		p := t.peer(r.Addr)
		for _, l := range []*link{p.urgent, p.bulk, p.spread, p.proposals} {
			l.mu.Lock()
			if l.conn != nil {
				l.conn.close(r)
			}
			l.mu.Unlock()
		}
	}
}

// Connections counts the connections from and to other nodes, except those of Control. A new process of a node needs one.
func (t *Transport) Connections() uint64 { return t.connections.Load() }

// refusalOf returns the Refusal of a node that is named by its id or by its address, or nil.
func (t *Transport) refusalOf(node, addr string) error {
	refused := t.refused.Load()
	if refused == nil {
		return nil
	}
	if at := slices.IndexFunc(*refused, func(r Refusal) bool { return r.Node == node || r.Addr == addr }); at >= 0 {
		return (*refused)[at]
	}
	return nil
}

// refusal returns why the dialer is refused, or nil.
func (s *serverConn) refusal() error {
	if s.control {
		return nil
	}
	return s.t.refusalOf(s.peer, "")
}
