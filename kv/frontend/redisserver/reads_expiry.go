package redisserver

import (
	"context"
	"slices"
	"strings"

	"raftkv/kv/frontend/limits"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
)

// Keys expire only through the log. A plain read waits for such an entry, a tick, only if one of its own keys or fields is due.
// Invariants:
//
//   - The check uses the time of the read's own round, and the state that the read sees: both happen in one View.
//   - A due key is never hidden locally. The read ends its batch, and runs again after a read index with a tick.

// awaitReadIndex returns the time by which the run's next reads must check their keys, or 0 if the group has expired them.
func (r *run) awaitReadIndex(ctx context.Context, tick bool) (roundTime int64, err error) {
	if tick || slices.ContainsFunc(r.reads[len(r.replies):], needsAllExpired) {
		return 0, r.group.ReadIndex(ctx, group.Linearizable)
	}
	return r.group.ReadIndexForKeys(ctx)
}

// needsAllExpired reports whether a read may see more than its named keys, or runs outside a readWindow.
func needsAllExpired(read command.Parsed) bool {
	extension := strings.HasPrefix(read.Spec.Name, "raftkv.") && read.Spec.Name != "raftkv.version"
	return len(read.Keys) == 0 || limits.Long(read) || len(read.Spec.Patterns(read.Args)) > 0 || extension
}

// expiryCheck is valid inside one View. The zero value finds nothing due.
type expiryCheck struct {
	store     *store.Store // nil unless some key of the group is due
	roundTime int64
}

func newExpiryCheck(st *store.Store, roundTime int64) expiryCheck {
	if roundTime == 0 || !st.Outdated(roundTime) {
		return expiryCheck{}
	}
	return expiryCheck{st, roundTime}
}

func (e expiryCheck) needsTick(read *command.Parsed) bool {
	if e.store == nil {
		return false
	}
	if !slices.ContainsFunc(read.Keys, func(key []byte) bool { return e.store.KeyOutdated(key, e.roundTime) }) {
		return needsAllExpired(*read)
	}
	switch read.Spec.Name {
	case "hget", "hmget", "hexists", "hstrlen":
		return execute.FieldsOutdated(e.store, read.Args[1], read.Args[2:], e.roundTime)
	}
	return true
}
