package page

import (
	"context"
	"regexp"
)

// isAddress matches what may stand in a header.
var isAddress = regexp.MustCompile(`^[A-Za-z0-9.\-\[\]:]+:[0-9]+$`)

// addresses returns where the page may go on if this node is lost.
func (h *handler) addresses(ctx context.Context) (all []string) {
	if h.opts.Peers == nil {
		return nil
	}
	for _, addr := range h.opts.Peers(ctx) {
		if isAddress.MatchString(addr) {
			all = append(all, "http://"+addr, "https://"+addr)
		}
	}
	return all
}
