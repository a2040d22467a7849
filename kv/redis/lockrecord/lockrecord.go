// Package lockrecord recognises the keys in which kv/client keeps its locks (lock.lua), so that a restore sets no lock back:
//
//   - A lock that exists stays as it is, with its holder and its token. The state machine ensures that from agreed.KeptLocksLevel on.
//   - Any other lock is restored without a valid token or holder.
package lockrecord

import (
	"bytes"
	"encoding/json"
	"math"

	"raftkv/kv/redis/database"
)

type record struct {
	Token  *float64        `json:"token"`
	Free   *float64        `json:"free"`
	Holder string          `json:"holder,omitempty"`
	Ends   float64         `json:"ends,omitempty"`
	Queue  json.RawMessage `json:"queue,omitempty"`
	Lease  json.RawMessage `json:"lease,omitempty"`
}

// parse takes a key in its stored form, and the value of a string.
func parse(key, value []byte) (r record, ok bool) {
	name := database.Name(key)
	if !bytes.HasPrefix(name, []byte("lock:{")) || !bytes.HasSuffix(name, []byte("}")) || !json.Valid(value) {
		return r, false
	}
	fields := json.NewDecoder(bytes.NewReader(value))
	fields.DisallowUnknownFields() // users have keys with such names too
	ok = fields.Decode(&r) == nil
	return r, ok && r.Token != nil && r.Free != nil
}

// Is reports whether a string is a lock.
func Is(key, value []byte) bool {
	_, ok := parse(key, value)
	return ok
}

// Revoke returns the value with which a string is restored. A lock's token becomes negative, so that it matches no holder's and the next
// one is still greater. Its holder can no longer renew it, but may work until the lease ends, so the others wait for that.
func Revoke(key, value []byte) []byte {
	r, ok := parse(key, value)
	if !ok {
		return value
	}
	*r.Token, r.Queue, r.Lease = -math.Abs(*r.Token), nil, nil
	if r.Holder != "" {
		r.Holder = "a holder before a restore"
	}
	revoked, _ := json.Marshal(r) // its numbers are finite, because they come from JSON
	return revoked
}
