package node

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"

	"raftkv/kv"
	"raftkv/kv/frontend/httpapi"
	"raftkv/kv/frontend/listener"
)

// loadingError is the reply to clients while the node opens its replicas. That can take minutes, and without a reply
// clients would wait instead of trying another node.
func (n *Node) loadingError() kv.ReplyError {
	if n.opening.Load() == 0 {
		return "LOADING the node is starting; ask another node"
	}
	return kv.ReplyError(fmt.Sprintf("LOADING the node is starting: %d of its %d groups are open; ask another node", len(n.cluster.Groups()), n.opening.Load()))
}

// serveHTTP opens the HTTP port and serves it until the node stops. It replies with loadingError until n.handler is
// replaced.
func (n *Node) serveHTTP() error {
	l, err := n.listen(n.config.HTTP, listener.SpareFiles{Spare: listener.SpareForHTTP, Part: 8, Refusal: listener.TooManyRequests})
	if err != nil {
		return err
	}
	clients := listener.NewWebClients(min(listener.MaxWebClients, listener.OpenLimit()/listener.WebPart), n.credentials != nil)
	n.http = listener.WebServer(clients, listener.WebHeaderTimeout, listener.WebIdleTimeout)
	n.http.ErrorLog = slog.NewLogLogger(n.log.With("topic", "server").Handler(), slog.LevelWarn)
	n.handler.set(httpapi.Starting(n.folder.Cluster, n.loadingError))
	n.http.Handler = &n.handler
	n.tasks.Go(func() {
		if err := n.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			n.fail(fmt.Errorf("the http listener failed: %w", err))
		}
	})
	return nil
}

// swappableHandler is an http.Handler that can be replaced while it serves.
type swappableHandler struct{ current atomic.Pointer[http.Handler] }

func (c *swappableHandler) set(h http.Handler) { c.current.Store(&h) }

func (c *swappableHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	(*c.current.Load()).ServeHTTP(w, r)
}
