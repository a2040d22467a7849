// Package agreed holds the constants that the determinism of the state machine depends on.
//
// Each replica applies its group's log on its own: while it runs, when it replays the log after a restart, and beside
// replicas of other releases during a rolling upgrade. All must reach the same state, or acknowledged writes are lost.
// So a constant here never changes. A new value is a new constant, used from a new feature level on (levels.go).
//
// The same rule covers behaviour that is defined elsewhere:
//
//   - which slot a key has, and the order of keys in a slot: by hash (kv/redis/store)
//   - the digests that two groups compare when a slot moves: of records (kv/redis/store) and of sessions (kv/replication/fsm)
//   - the numbers of formats: in hashes, HyperLogLogs, entries and snapshots
//   - what commands write, to the last digit of a float, and what they answer: sessions keep answers
//     (kv/redis/execute, kv/redis/rdb, kv/redis/hll)
//   - which command names, options and arguments there are, and in which order they are checked
//   - the JSON and the notes of the shard map, which bound its history by their length (shard/controller)
//
// kv/replication/fsm has journals of all releases: logs with the states that they led to. Its TestJournals fails
// if any of this changes.
package agreed

import "time"

// Bounds on the background work of one entry, during which the group serves no command. Later entries continue the
// work.
const (
	MaxExpiredKeys   = 1000    // that go because they are due; clients do not see the others either
	MaxEndedSessions = 1000    // that go, or are prolonged, because they were idle for long
	MaxErasedKeys    = 1000    // of slots that leave, sessions included
	MaxErasedBytes   = 4 << 20 // as EraseCost counts them

	MaxRelocatedBytes = 4 << 20 // of displaced collections; the last one moves as a whole

	// Of fields of hashes that are due, as store.ExpireFields counts them. Behind its commands an entry does 2
	// more for each deadline that these have given, so that writers cannot outrun the removal.
	MaxExpiredFields = 100

	// Of a database that is emptied: keys that are looked at, and bytes of those that go. They are taken in
	// steps of ClearedAtOnce keys.
	MaxClearedKeys  = 1024
	MaxClearedBytes = 16 << 20
	ClearedAtOnce   = 16
)

// EraseCost is the cost of a key against MaxErasedBytes at a feature level, given the lengths of key and value. Two
// releases used their memory estimates for it, and those differed.
func EraseCost(level, key, value int, expires bool) int64 {
	cost := 76 + key + value
	if level == 0 {
		cost -= 8
	}
	if expires {
		cost += 24
	}
	return int64(cost)
}

// Retention, by the log's clock.
const (
	SessionIdle = time.Hour // a session, behind its last command
	// PendingFor is how much longer the staged keys of a restore are kept: a restore can be slow, and a cluster that
	// stops during it may return late.
	PendingFor         = 24 * time.Hour
	MaxEndedMigrations = 256 // whose outcome is known
)

// Bounds on the cluster-wide state in group 0, in bytes unless noted.
const (
	MaxScripts      = 10_000 // scripts: beyond that the oldest go, and their clients send them again
	MaxScriptBytes  = 16 << 20
	MaxSettings     = 100 // settings
	MaxSettingBytes = 4096
	MaxUsers        = 1000 // users
	MaxUserKeys     = 100  // patterns of one user's keys
	MaxUserPattern  = 1024
	MaxPasswords    = 10        // of one user
	MaxPasswordWork = 2_000_000 // iterations of a password's hash

	MapSegment = 16 << 10 // changes of the shard map behind which a whole map is kept again
	MapHistory = 16 << 20 // old shard maps
	MaxReason  = 500      // of a change of the shard map

	MaxCopies = 7 // replicas that a group is to have

	// ControllerVoters is how many replicas of group 0 vote, at most, unless other groups have more: that
	// would cost every change of the map and bear no failure that matters.
	ControllerVoters = 5
)

// Bounds of commands, in bytes where nothing else is said.
const (
	DefaultMaxValue = 1 << 20     // a value, until the log has another limit
	MaxClientID     = 128         // the name of a session
	MaxPendingKey   = 64 << 10    // a key that a restore brings
	MaxSources      = 128 << 20   // values that one command combines: a short one can name a large value often
	MaxReadable     = 512 << 20   // a value whose bits are read, as in Redis
	MaxArgs         = 1024 * 1024 // arguments
	Databases       = 16          // databases that COPY knows of

	MaxReply      = 512 << 20 // a string in a reply that moves with its session
	MaxReplyLine  = 64 << 10
	MaxReplyDepth = 16 // arrays in each other
)

// Limits from BoundsLevel on, in bytes.
const (
	// DefaultBudget is how much data the commands of an entry may create beyond their arguments, unless the entry
	// has a budget of its own. So may a command outside the log.
	DefaultBudget = 256 << 20
	// FreeData is how much data a command may create without counting against the budget: about what a SET costs.
	FreeData = 256

	// MaxReplySize bounds the memory of a reply, with ElementSize for each element, unless the entry has a lower
	// limit. Strings do not count: they point into the store.
	MaxReplySize = 512 << 20
	ElementSize  = 64
	// SmallReply is the size up to which a reply is never refused.
	SmallReply = 16 << 10

	// A union, intersection or difference looks at up to MaxCombined members, and names a key up to MaxRepeats times.
	MaxCombined = 128 << 20
	MaxRepeats  = 16
	// LongWeight is the length beyond which the weights of SORT count toward MaxSources.
	LongWeight = 1 << 10

	// MaxLoggedArgs replaces MaxArgs in the log, where a transaction with all its commands is one command. No entry
	// has room for more.
	MaxLoggedArgs = 16 << 20

	// MaxKeptReply bounds the reply that a session keeps, strings included, so that the session fits into a
	// migration's entry and a restore's command. Where values may be larger, so may replies: see KeptReplyLimit.
	MaxKeptReply = 8 << 20
)

// KeptReplyLimit returns the size of the largest reply that a session keeps where values have up to maxValue bytes. The
// reply is no longer than that in RESP.
func KeptReplyLimit(maxValue int) int { return max(MaxKeptReply, maxValue+256<<10) }

// Of streams.
const (
	MaxConsumerName = 1024 // bytes, also of the name of a group

	// Trimming with ~ removes so many entries at a time, or fewer that have so many bytes, and at most MaxTrimmed
	// unless it is told another limit.
	TrimmedEntries = 100
	TrimmedBytes   = 4096
	MaxTrimmed     = 10_000
)

// VersionsPerMS is the number of versions of a slot for each ms of the log's clock. Further changes borrow versions
// from the future. Versions stay below 2^53, the limit of exact integers in JSON, until the year 2255.
const VersionsPerMS = 1000
