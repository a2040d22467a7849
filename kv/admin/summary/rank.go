package summary

// rank orders the candidates for the headline by their effect on clients. Among those of one rank, the first one found wins.
type rank int

// The ranks, from the most urgent to the least.
const (
	rankWrongAnswer rank = iota
	rankRecoveryNeeded
	rankDamagedMajority
	rankPartialView
	rankNoMajority
	rankFullDiskBlocksCommits // an election cannot help that group
	rankElection
	rankNoLeader // since an unknown time
	rankOutdatedSlots
	rankLaggingOnFullDisk // its amount to free covers the other nodes, which may share its disk
	rankWritesRefused
	rankNodeProblem
	rankRuleOff
	rankNodeJustLost
	rankNodeLost
	rankSlowAnswers
	rankStarting
	rankCatchingUp
	rankHarmlessFault
	rankDegradedNode
	rankNodeWarning // a problem that does not affect clients yet
	rankMembership
	rankRecovered
	rankRuleRestored
	rankPastElection
	rankMigration
)
