package operate

import (
	"context"
	"time"

	"raftkv/kv/admin/nodeclient"
)

// healthTimeout bounds how long a node may take to say that it is well: supervisors ask often.
const healthTimeout = 3 * time.Second

// Healthy is the liveness check of the node at an HTTP address: an error says why it should be restarted. With serves
// it is the readiness check.
func (c *Target) Healthy(ctx context.Context, addr string, serves bool) error {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	path := "/healthz"
	if serves {
		path = "/readyz"
	}
	defer nodeclient.ReportWait(ctx, "a response from "+addr)()
	_, err := nodeclient.Question{Addr: addr, Path: path, Web: c.Web}.Raw(ctx)
	return c.explainError(addr, path, err)
}
