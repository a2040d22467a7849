package wire

import "raftkv/shard"

// Problem is one reason for which a node is not healthy. Programs use its kind and figures. The text is for people, and may change.
type Problem struct {
	Kind ProblemKind `json:"kind"`
	Text string      `json:"text"`
	// Groups and Slots are the affected ones, if the problem does not concern the whole node.
	Groups []uint32      `json:"groups,omitempty"`
	Slots  []shard.Range `json:"slots,omitempty"`
	// MissingBytes is how much disk space or memory must be freed before writes resume; 0: unknown.
	MissingBytes int64 `json:"missing_bytes,omitempty"`
	// MissingForDeletesBytes is how much disk space must be freed before keys can be deleted; 0: they can.
	MissingForDeletesBytes int64 `json:"missing_for_deletes_bytes,omitempty"`
	// Limit is the limit for keys and values in bytes, or the value of --max-clients.
	Limit int64 `json:"limit,omitempty"`
	// Derived says that Limit follows from the memory limit of the node's container.
	Derived bool `json:"derived,omitempty"`
	// DurationMS is how far a group's time is ahead, or for how long its slots have been locked.
	DurationMS int64 `json:"duration_ms,omitempty"`
	// DaysLeft is as that of CertificateStatus.
	DaysLeft *int `json:"days_left,omitempty"`
}

// ProblemKind classifies a Problem. Later releases may add kinds.
type ProblemKind string

// The kinds of problems.
const (
	ProblemFailure       ProblemKind = "failure"        // the node or a log store has stopped after an error
	ProblemDiskFull      ProblemKind = "disk-full"      // less than --min-free is left
	ProblemEmptyFolder   ProblemKind = "empty-folder"   // the node cannot rejoin without its data
	ProblemMissingSlots  ProblemKind = "missing-slots"  // an old data folder lacks slots, which no group serves
	ProblemOutdatedSlots ProblemKind = "outdated-slots" // an old data folder has slots that another group serves
	ProblemDamaged       ProblemKind = "damaged"        // replicas are closed because of damaged files
	ProblemMemoryFull    ProblemKind = "memory-full"    // --max-memory is exceeded, and eviction cannot help
	ProblemMaxClients    ProblemKind = "max-clients"    // new connections are refused
	ProblemTimeAhead     ProblemKind = "time-ahead"     // keys expire too early
	ProblemCertificate   ProblemKind = "certificate"    // it has ended, ends soon, or its replacement is unusable
	ProblemPasswordFile  ProblemKind = "password-file"  // it cannot be read, and the previous passwords stay valid
	ProblemLockedSlots   ProblemKind = "locked-slots"   // a transaction across groups waits for its coordinator
	ProblemLostGroup     ProblemKind = "lost-group"     // a group can never elect a leader again
	ProblemUnreachable   ProblemKind = "unreachable"    // the node that was asked got no status from this one
)

// FirstProblem returns the text for the field Problem of a report: that of the first problem, or "".
func FirstProblem(problems []Problem) string {
	if len(problems) == 0 {
		return ""
	}
	return problems[0].Text
}
