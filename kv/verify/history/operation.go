// Package history records what clients of a cluster have seen, and judges it: whether one order
// of the operations explains all answers (Porcupine), and whether each happened once. Tests use
// it, and so does raftkv check. docs/checking.md describes the file.
package history

import "math"

// Kind is what a step does to its key.
type Kind string

// The kinds of steps.
const (
	Get    Kind = "get"    // answers Found and Got
	Set    Kind = "set"    // to Value
	Pop    Kind = "pop"    // takes the first token off a list; answers Found and Got
	Append Kind = "append" // Value at the end; answers Number, the new length
	Swap   Kind = "swap"   // to Value if it is Old (SET IFEQ or IFVERSION); answers Found: whether it was
	Delete Kind = "delete" // answers Found: whether the key was there
	Incr   Kind = "incr"   // by one; answers Number
	// Expire is what a deadline does, and nobody asks for: the key goes if it holds
	// Value. Its operation is called when it may happen and returns when it must have.
	// It follows the Set of Value, if only one step writes that value and the key has no Append, Incr or Pop.
	Expire Kind = "expire"
)

// A key whose name ends in one of these holds a collection of tokens such as "[7]", or a counter in one. Steps mean for
// them what they mean for strings, which have the same tokens or number.
const (
	InList      = ".list" // in the order in which they were appended
	InSet       = ".set"  // sorted
	InHash      = ".hash" // a counter in a field
	InSortedSet = ".zset" // a counter as a score
)

// Step is one command of an operation, with what was answered.
type Step struct {
	Kind  Kind   `json:"op"`
	Key   string `json:"key"`
	Value string `json:"value,omitempty"`
	Old   string `json:"old,omitempty"`
	TTL   int64  `json:"ttl_ms,omitempty"` // of Set, for people: see Expire
	// Version is the key's when it held Old, or Got: a Swap names it instead of Old, and a Get asks
	// for it if Versioned is set. As clients write no value twice, it means the same.
	Version   int64 `json:"version,omitempty"`
	Versioned bool  `json:"versioned,omitempty"`

	Found  bool   `json:"found,omitempty"`
	Got    string `json:"got,omitempty"`
	Number int64  `json:"number,omitempty"`
}

// Writes tells whether the step may change its key.
func (s *Step) Writes() bool { return s.Kind != Get && s.Kind != Left }

// Operation is what one client asked at once and was told. Several steps are one
// EXEC: they happen next to each other.
type Operation struct {
	Client int    `json:"client"`
	Node   string `json:"node,omitempty"` // who answered, for people
	Note   string `json:"note,omitempty"` // for people
	Steps  []Step `json:"steps"`
	// Connection is the same for writes to an Ordered list that were sent on one connection; 0: not known.
	Connection int64 `json:"connection,omitempty"`
	// Call and Return order operations in time: one that returned before another
	// was called happened before it. They may be nanoseconds, or any count that
	// goes on.
	Call   int64 `json:"call"`
	Return int64 `json:"return"`
	// At is when it was called, in ns since the history began, for people.
	At int64 `json:"at,omitempty"`
	// Unknown says that nobody knows whether it happened, or will yet. Its
	// answers mean nothing, and Return is Never.
	Unknown bool `json:"unknown,omitempty"`
	// Aborted says that it definitely did not happen. Its answers mean nothing. Only Transactional
	// operations are recorded like this, to explain a later read of their writes.
	Aborted bool `json:"aborted,omitempty"`
}

// Never is when an operation returns whose outcome stays unknown.
const Never = math.MaxInt64

// Writes tells whether any step may change its key.
func (o *Operation) Writes() bool {
	for i := range o.Steps {
		if o.Steps[i].Writes() {
			return true
		}
	}
	return false
}

// Forget makes the outcome of o unknown.
func (o *Operation) Forget() { o.Unknown, o.Return = true, Never }
