package operate

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/wire"
)

// DrainStatus asks whether a node that is empty in the shard map may be stopped. If all nodes that answer run
// releases that cannot tell, the map decides.
func (c *Target) DrainStatus(ctx context.Context, id string) (status wire.DrainStatus, err error) {
	path := "/v1/nodes/" + url.PathEscape(id) + "/drain"
	older, newer := false, false
	err = c.tryEach(ctx, func(addr string) error {
		ctx, cancel := context.WithTimeout(ctx, updateTimeout)
		defer cancel()
		err := nodeclient.Question{Addr: addr, Path: path, Password: c.Password, Web: c.Web}.Into(ctx, &status)
		if no, ok := errors.AsType[*nodeclient.Refusal](err); ok {
			unknown := no.Code == http.StatusNotFound || no.Code == http.StatusMethodNotAllowed
			older, newer = older || unknown, newer || !unknown
		}
		return c.explainError(addr, path, err)
	})
	if err != nil && older && !newer {
		return wire.DrainStatus{Empty: true}, nil
	}
	return status, err
}
