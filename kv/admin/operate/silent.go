package operate

import (
	"context"
	"fmt"
	"strings"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/wire"
)

// withMissingNodes adds the names of the missing nodes to a transient error, because a retry helps only once they are
// back.
func (c *Target) withMissingNodes(ctx context.Context, err error) error {
	var status wire.Status
	if _, failed := c.Fetch(ctx, "/v1/status", &status); failed != nil {
		return err // which says that no node answers
	}
	var silent []string
	for _, n := range status.Nodes {
		if n.State != wire.NodeUp {
			silent = append(silent, n.ID)
		}
	}
	if len(silent) == 0 {
		return err
	}
	advice := "start the missing nodes"
	if c.Local != nil {
		advice += " with `" + c.Command("up", "--detach") + "`"
	}
	return fmt.Errorf("%w\nNot responding: %s (%d of %s). Each group needs a majority of its replicas; %s", err,
		strings.Join(silent, ", "), len(silent), humanize.Count(len(status.Nodes), "node"), advice)
}
