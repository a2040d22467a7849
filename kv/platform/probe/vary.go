package probe

// Limit is a bound that short simulated runs would never reach at its usual value.
type Limit string

// The limits.
const (
	TrailingEntries Limit = "trailing entries" // that stay in the log after a snapshot
	AppendBytes     Limit = "append bytes"     // in one message to a follower
	FreezeTime      Limit = "freeze time"      // of a migration's slots, in ns
	PartRecords     Limit = "part records"     // in one part of a migration
	WindowDistance  Limit = "window distance"  // from which batches are pipelined, in ns
)

// Vary returns the usual value of a limit, unless a fault has lowered it.
func Vary[T ~int | ~int64 | ~uint64](limit Limit, usual T) T {
	if Enabled {
		if lowered := simulator.Lowered(limit); lowered > 0 {
			return min(usual, T(lowered))
		}
	}
	return usual
}

// AnswerLost reports whether a call that was executed is to end like one whose answer did not arrive.
func AnswerLost() bool { return Enabled && simulator.AnswerLost() }
