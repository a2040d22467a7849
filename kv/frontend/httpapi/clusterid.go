package httpapi

import (
	"fmt"
	"net/http"

	"raftkv/kv"
)

// checkClusterID rejects requests for another cluster, which may have used this node's address before. A node that has
// not joined a cluster yet accepts them.
func (h *handler) checkClusterID(next http.Handler) http.Handler {
	if h.opts.Cluster == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		own := h.opts.Cluster()
		if own == "" {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set(kv.ClusterHeader, own)
		if wanted := r.Header.Get(kv.ClusterHeader); wanted != "" && wanted != own {
			writeError(w, http.StatusMisdirectedRequest, fmt.Sprintf("ERR this node belongs to another cluster: %s, "+
				"but the request is for %s; nothing was done", own, wanted))
			return
		}
		next.ServeHTTP(w, r)
	})
}
