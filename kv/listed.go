package kv

import (
	"encoding/json"
	"unicode/utf8"
)

// Listed is an entry of a key listing, as returned by the client's List and by GET /v1/keys.
type Listed struct {
	Key   string
	Value string // set only if values were requested
	// Version increases with each change of the key. It is 0 if the cluster does not support versions yet.
	Version uint64
	// ExpireAtMS is the key's expiry time in Unix milliseconds, or 0 if it does not expire.
	ExpireAtMS int64
}

// MarshalJSON implements [json.Marshaler]. If the key or the value is not valid UTF-8, it encodes both in base64 and sets
// "base64" to true.
func (l Listed) MarshalJSON() ([]byte, error) {
	out := struct {
		Key        any    `json:"key"`
		Value      any    `json:"value,omitempty"`
		Base64     bool   `json:"base64,omitempty"`
		Version    uint64 `json:"version,omitempty"`
		ExpireAtMS int64  `json:"expire_at_ms,omitempty"`
	}{Key: l.Key, Version: l.Version, ExpireAtMS: l.ExpireAtMS}
	if l.Value != "" {
		out.Value = l.Value
	}
	if out.Base64 = !utf8.ValidString(l.Key) || !utf8.ValidString(l.Value); out.Base64 {
		out.Key, out.Value = []byte(l.Key), []byte(l.Value)
	}
	return json.Marshal(out)
}

// ListPage is one page of a key listing.
type ListPage struct {
	Keys []Listed `json:"keys"`
	// Position is the token that requests the next page. It is empty on the last page.
	Position string `json:"position,omitempty"`
}

// ErrGone means that the snapshot of a key listing has been discarded, so its position is no longer valid. Start a new
// listing, optionally after the last key received.
// Clients compare its text, so the text must not change.
const ErrGone ReplyError = "GONE the state that this position belongs to is not kept any more: begin anew, behind the last key if need be"
