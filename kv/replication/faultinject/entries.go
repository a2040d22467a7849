package faultinject

import "slices"

// Entry is a way to inject a fault. Its value is its name in the reference.
type Entry string

// The entries.
const (
	Command  Entry = "`raftkv fault`, `kvtest`"
	Scenario Entry = "scenarios"
	Node     Entry = "`RAFTKV.FAULT`, `POST /v1/faults`"
	Check    Entry = "`--faults` of `check` and `exec`"
)

// Entries lists all entries.
var Entries = []Entry{Command, Scenario, Node, Check}

// TakenBy reports whether an entry injects faults of this kind.
func (k Kind) TakenBy(e Entry) bool {
	row := formOf(k)
	return row != nil && !slices.Contains(row.refusedBy, e)
}
