package operate

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/wire"
)

// TakeSnapshots lets the node at an HTTP address take a snapshot of each replica with keys.
func (c *Target) TakeSnapshots(ctx context.Context, addr string) error {
	_, err := c.updateAt(ctx, http.MethodPost, addr, "/v1/snapshots", nil, new(struct{}))
	return err
}

// PauseSnapshots suspends the automatic snapshots of the node at an HTTP address; 0 ends a pause.
func (c *Target) PauseSnapshots(ctx context.Context, addr string, d time.Duration) error {
	_, err := c.updateAt(ctx, http.MethodPut, addr, "/v1/snapshots/pause", map[string]any{"for": d.String()}, new(struct{}))
	return err
}

// NodeState returns the report of the node at an HTTP address on itself, without client statistics. The node asks no
// other node for it.
func (c *Target) NodeState(ctx context.Context, addr string) (past wire.Past, err error) {
	path := fmt.Sprintf("/v1/past?since=%d", int64(math.MaxInt64))
	err = nodeclient.Question{Addr: addr, Path: path, Password: c.Password, Web: c.Web}.Into(ctx, &past)
	return past, err
}
