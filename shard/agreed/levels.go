package agreed

// Feature levels at which commands change their behaviour. fsm.Level lists all levels.
const (
	CollectionsLevel = 6 // lists, hashes, sets, sorted sets and databases
	StreamsLevel     = 7 // streams and the expiry of hash fields
	BoundsLevel      = 8 // limits on the data that an entry creates and a session keeps

	TransactionsLevel = 8 // two-phase commit, and transactions on several slots of a group

	// NewestLevel is the highest level that this program knows.
	NewestLevel = 8
)

// LoggedArgs returns the most arguments of a command in the log at a feature level. With more, the entry is malformed.
func LoggedArgs(level int) int {
	if level < BoundsLevel {
		return MaxArgs
	}
	return MaxLoggedArgs
}
