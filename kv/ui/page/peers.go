package page

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"sync"
	"time"

	"raftkv/kv/admin/summary"
)

// peersTimeout is how long the page waits for the addresses of its neighbours, at most.
const peersTimeout = 300 * time.Millisecond

// isAddress matches what may stand in a header.
var isAddress = regexp.MustCompile(`^[A-Za-z0-9.\-\[\]:]+:[0-9]+$`)

// peers remembers where the nodes of the last scene serve HTTP.
type peers struct {
	mu        sync.Mutex
	addresses []string
}

func (p *peers) note(nodes []summary.Node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.addresses = p.addresses[:0]
	for _, n := range nodes {
		if isAddress.MatchString(n.HTTP) {
			p.addresses = append(p.addresses, "http://"+n.HTTP, "https://"+n.HTTP)
		}
	}
}

func (p *peers) known() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.addresses)
}

// addresses returns where the page may go on if this node is lost.
func (h *handler) addresses(ctx context.Context) []string {
	if h.opts.Node == "" {
		return nil
	}
	if known := h.peers.known(); len(known) > 0 {
		return known
	}
	ctx, cancel := context.WithTimeout(ctx, peersTimeout)
	defer cancel()
	enough := errors.New("the cluster status watch was canceled by the caller")
	// Without an answer the page works all the same, at this node.
	h.backend.Follow(ctx, func(now *summary.Scene) error { //nolint:errcheck // see above
		h.peers.note(now.Nodes)
		return enough
	})
	return h.peers.known()
}
