package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
)

// tryReplicas calls ask for each replica of a group until one succeeds or all have failed permanently. The group may be
// without a leader, so it retries until the timeout, and refreshes the status between rounds.
func tryReplicas(ctx context.Context, from Source, is *wire.Status, group uint32, timeout time.Duration, ask func(addr string) (permanent bool, err error)) error {
	for began := time.Now(); ; {
		failed, final := fmt.Errorf("no node in group %d is responding", group), true
		var addrs []string
		if g := is.Group(group); g != nil {
			addrs = replicaAddrs(is, g)
		}
		slices.Reverse(addrs) // the leader is the busiest, so it comes last
		for _, addr := range addrs {
			permanent, err := ask(addr)
			if err == nil || ctx.Err() != nil {
				return err
			}
			if !permanent || final {
				failed = err // prefer to report a transient error
			}
			final = final && permanent
		}
		if final && len(addrs) > 0 || time.Since(began) > timeout {
			return failed
		}
		if timing.Pause(ctx, retryDelay); ctx.Err() != nil {
			return ctx.Err()
		}
		var now wire.Status
		if _, err := from.Fetch(ctx, "/v1/status", &now); err == nil {
			*is = now
		}
	}
}
