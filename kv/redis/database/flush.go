package database

import (
	"encoding/json"
	"slices"
	"strings"

	"raftkv/shard"
)

// Flush is a client's FLUSHDB or FLUSHALL as one command of a group's log, from agreed.AtomicFlushLevel on:
//
//	FLUSHDB|FLUSHALL atomic JSON
//
// A group executes it only if it serves exactly the named slots, so no key escapes in a slot that moves. A database other than 0
// needs only its own slot. Clients cannot send the command.
type Flush struct {
	Name string `json:"-"` // of the command, as the client has written it
	// FlushMark has no ID if the flush is part of a MULTI or a script.
	FlushMark
	Slots []shard.Range `json:"slots"` // sorted
}

const flushWord = "atomic"

// All reports whether the flush empties all databases.
func (f Flush) All() bool { return strings.EqualFold(f.Name, "flushall") }

// Command returns the flush as a command for the log.
func (f Flush) Command() [][]byte {
	text, _ := json.Marshal(f) // cannot fail for this type
	return [][]byte{[]byte(f.Name), []byte(flushWord), text}
}

// ParseFlush is the inverse of Command. It accepts any command.
func ParseFlush(args [][]byte) (f Flush, ok bool) {
	if len(args) != 3 || string(args[1]) != flushWord {
		return f, false
	}
	f.Name = string(args[0])
	if !f.All() && !strings.EqualFold(f.Name, "flushdb") || json.Unmarshal(args[2], &f) != nil {
		return f, false
	}
	return f, f.Valid()
}

// Valid reports whether the database and the slots exist.
func (f Flush) Valid() bool {
	invalid := func(r shard.Range) bool { return r.From() > r.To() || r.To() >= shard.Slots }
	return f.Database >= 0 && f.Database < Count && !slices.ContainsFunc(f.Slots, invalid)
}
