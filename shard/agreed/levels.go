package agreed

// The feature level of a group determines which features its entries may use. It is stored in the group's log, and raised
// only when all nodes support the next one. So all replicas apply every entry identically, even during a rolling upgrade.
// Any change to the effect of an entry needs a new level.
//
// Each feature has one name here, whose value is the level that introduced it. Level 0 is the first release. Package
// snapshot, which imports nothing of raftkv, repeats the levels that changed its format (TestSnapshotFormatsFollowLevels).
const (
	ScriptsLevel      = 1 // scripts are stored in group 0
	BinaryValuesLevel = 1 // bitmaps, HyperLogLogs, DUMP and RESTORE

	UsersLevel     = 2 // users are stored in group 0
	SecretLevel    = 2 // all nodes have the cluster secret, and prove it when they connect; node certificates may be required
	HostCheckLevel = 2 // a reachable node without a password refuses HTTP requests under unknown host names; before, it warns

	PendingLevel = 3 // restores whose keys become visible together, with their sessions: RAFTKV.BRING and RAFTKV.SHOW

	VersionsLevel = 4 // each change of a key has a version
	SettingsLevel = 4 // settings for all nodes are stored in group 0

	CopiesLevel = 5 // the shard map has the number of replicas of a group

	CollectionsLevel = 6 // lists, hashes, sets and sorted sets
	DatabasesLevel   = 6 // numbered databases
	// A group that has all slots executes commands with keys in several of them. A transaction that found a key missing
	// requires only that it is still missing.
	UndividedLevel = 6

	StreamsLevel = 7 // streams, geo commands and the expiry of hash fields

	// Limits on the data that an entry creates and on the replies that sessions keep; transactions with more than MaxArgs
	// arguments; RENAME displaces collections; a restore builds large ones in steps; and the corrections of commands that came with these.
	BoundsLevel        = 8
	TransactionsLevel  = 8 // transactions on several slots of a group, and across groups by two-phase commit; databases in any cluster
	FencingLevel       = 8 // a write that is forwarded to a group without a local replica carries a fence
	RestrictionsLevel  = 8 // the ACL rules -@admin, -@dangerous and resetchannels
	SessionOwnersLevel = 8 // a session belongs to a user
	Redis8Level        = 8 // the commands that came with Redis 8

	LatestTimeLevel  = 9 // times to live count from the latest time that the group's clocks allow, which entries carry
	AtomicFlushLevel = 9 // FLUSHDB and FLUSHALL are one command that names its slots: database.Flush
	KeptLocksLevel   = 9 // a restore leaves an existing lock as it is: package lockrecord
	BulkRestoreLevel = 9 // RESTORE bulk-loads a large set, sorted set or hash, which shapes its trees
	EarlyReplyLevel  = 9 // all nodes hide the state behind a lock, so a transaction across groups is answered at its decision

	OutcomeLevel       = 9 // an entry counts only in the term in which it was built, and names the forwarded requests in it
	PipelineOrderLevel = 9 // after a command on a slot that is not served, the rest of its entry is refused

	// NewestLevel is the highest level that this program supports.
	NewestLevel = 9
)

// LoggedArgs returns the most arguments of a command in the log at a feature level. With more, the entry is malformed.
func LoggedArgs(level int) int {
	if level < BoundsLevel {
		return MaxArgs
	}
	return MaxLoggedArgs
}
