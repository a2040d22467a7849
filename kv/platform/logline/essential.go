package logline

import (
	"regexp"
	"strings"
)

// raftProbesLog is no failure: a leader searches for the end of a follower's log.
const raftProbesLog = "failed to get previous log"

// AlertEnds maps each line that begins an alert to the line that ends it.
var AlertEnds = map[string]string{
	ClientErrors: ClientErrorsOver,
	SlowDisk:     SlowDiskOver,
	NoWrites:     NoWritesOver,
	Silent:       SilentOver,
	NoLeader:     NoLeaderOver,
	SnapshotLoop: SnapshotLoopOver,
	HotSlot:      HotSlotOver,
}

// MemberChange matches the line about a node that joins the cluster, or that is removed if the second group is not empty.
var MemberChange = regexp.MustCompile(`^node (\S+) (?:(is removed)$|joins, )`)

// Essential reports whether logfilter would misread a node's warnings and changes of leader without a line of level info. Standard
// error therefore gets these lines, too. An idle node writes none of them.
func Essential(message string) bool {
	switch message {
	case Starting, Stopped, MovedAway, RaftRemoved, RaftCandidate, RaftVote, RaftWon:
		return true
	}
	for _, end := range AlertEnds {
		if message == end {
			return true
		}
	}
	// Raft's failed requests, which are rate-limited, date the loss of a node.
	return strings.HasPrefix(message, "failed to ") && message != raftProbesLog || MemberChange.MatchString(message)
}
