package redisserver

import (
	"maps"
	"slices"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
)

// Many programs ignore the reply to WATCH, which has no temporary errors in Redis. Invariant: after such an error, EXEC aborts unless
// each of the keys has been watched since, or the client has dropped its watches.

// watchBytes is the part of transaction.bytes that a key of WATCH takes, whether or not the command has succeeded.
func watchBytes(key []byte) int { return len(key) + limits.ArgOverhead + limits.KeyOverhead }

// noteFailedWatch records the keys that a WATCH has left unguarded. Redirects and CROSSSLOT have no such effect in Redis: a cluster
// client goes on at another node, and uses this connection for other transactions.
func (t *transaction) noteFailedWatch(keys [][]byte, err kv.ReplyError) {
	if err.Code() == "MOVED" || err == kv.ErrCrossSlot {
		return
	}
	if t.unguarded == nil {
		t.unguarded = make(map[string]kv.ReplyError, len(keys))
	}
	for _, key := range keys {
		if _, known := t.unguarded[string(key)]; !known && !t.watched[string(key)] {
			t.unguarded[string(key)] = err
			t.bytes += watchBytes(key)
		}
	}
}

// noteWatched records that a key is watched now.
func (t *transaction) noteWatched(key []byte) {
	if _, counted := t.unguarded[string(key)]; !counted {
		t.bytes += watchBytes(key)
	}
	delete(t.unguarded, string(key))
	t.watched[string(key)] = true
}

// checkGuarded returns the error of EXEC if a key is unguarded.
func (t *transaction) checkGuarded() kv.ReplyError {
	if len(t.unguarded) == 0 {
		return ""
	}
	return execAborted + "WATCH failed (" + slices.Min(slices.Collect(maps.Values(t.unguarded))) + "); start again with WATCH"
}
