package operate

import (
	"context"
	"net/url"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/wire"
)

// DrainStatus asks whether a node that is empty in the shard map may be stopped.
func (c *Target) DrainStatus(ctx context.Context, id string) (status wire.DrainStatus, err error) {
	path := "/v1/nodes/" + url.PathEscape(id) + "/drain"
	err = c.tryEach(ctx, func(addr string) error {
		ctx, cancel := context.WithTimeout(ctx, updateTimeout)
		defer cancel()
		err := nodeclient.Question{Addr: addr, Path: path, Password: c.Password, Web: c.Web}.Into(ctx, &status)
		return c.explainError(addr, path, err)
	})
	return status, err
}
