package kv

import (
	"encoding/json"
	"unicode/utf8"
)

// Change is an event of a watch, as yielded by the client's Watch and streamed by GET /v1/watch.
type Change struct {
	Kind  ChangeKind
	Key   string
	Value string // the new value of a string, for ChangeSet
	// Type is set in a ChangeSet of a collection, as TYPE names it: "hash", "list", "set", "zset" or "stream". Value is then empty.
	Type string
	// ExpireAtMS is the key's expiry time in Unix milliseconds, or 0 if it does not expire.
	ExpireAtMS int64
	// Position is a resume token. A watch that resumes from it, on any node, continues after this change without gaps or
	// duplicates. It is empty while the current state is being sent.
	Position string
	// Reason is the cause of a ChangeReset.
	Reason string
}

// ChangeKind is the type of a [Change].
type ChangeKind string

// The kinds of changes.
const (
	ChangeSet    ChangeKind = "set"    // the key has a new value or expiry time
	ChangeDelete ChangeKind = "delete" // the key was deleted
	ChangeExpire ChangeKind = "expire" // the key expired
	// ChangeReset tells the receiver to discard all keys received so far. A ChangeSet follows for each existing key, and then
	// a ChangeCurrent, which marks the end of the current state.
	ChangeReset   ChangeKind = "reset"
	ChangeCurrent ChangeKind = "current"
	// ChangeNone only advances the Position: no watched key has changed.
	ChangeNone ChangeKind = "none"
)

// MarshalJSON implements [json.Marshaler]. If the key or the value is not valid UTF-8, it encodes both in base64 and sets
// "base64" to true.
func (c Change) MarshalJSON() ([]byte, error) {
	out := struct {
		Kind       ChangeKind `json:"kind"`
		Key        any        `json:"key,omitempty"`
		Value      any        `json:"value,omitempty"`
		Type       string     `json:"type,omitempty"`
		Base64     bool       `json:"base64,omitempty"`
		ExpireAtMS int64      `json:"expire_at_ms,omitempty"`
		Position   string     `json:"position,omitempty"`
		Reason     string     `json:"reason,omitempty"`
	}{Kind: c.Kind, Type: c.Type, ExpireAtMS: c.ExpireAtMS, Position: c.Position, Reason: c.Reason}
	text := func(s string) any { return s }
	if out.Base64 = !utf8.ValidString(c.Key) || !utf8.ValidString(c.Value); out.Base64 {
		text = func(s string) any { return []byte(s) }
	}
	switch c.Kind {
	case ChangeSet:
		out.Key, out.Value = text(c.Key), text(c.Value)
	case ChangeDelete, ChangeExpire:
		out.Key = text(c.Key)
	}
	return json.Marshal(out)
}
