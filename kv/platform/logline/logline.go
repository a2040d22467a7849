// Package logline holds the texts of log lines that logfilter recognises. The nodes write them
// and logfilter reads them by the same constants, so neither can change alone. Old logs have the
// old texts: change one only if logfilter need not read those.
package logline

import "unicode/utf8"

// A node's life.
const (
	Starting    = "starting"
	Stopped     = "stopped"
	CannotStart = "the node cannot start"
	// Stalled has "for", how long the process did not run.
	Stalled = "the process did not run"
	// ClockSet has "by" and Ago, of the largest jump since the last such line, and "times", their number.
	ClockSet = "the machine's clock was set"
	// Ago is how long a line was held back.
	Ago   = "ago"
	Fails = "the replica stops"
	// Unsafe begins a line, and the rule's name and a colon follow.
	Unsafe = "UNSAFE: this node runs with --unsafe="
)

// Alerts of the health monitor. Each is logged when it starts, periodically while it lasts, and when it ends. "for" is
// its duration so far.
const (
	// ClientErrors has "errors" and "answers", how many there were within a second, and "last", an error.
	ClientErrors     = "clients get errors"
	ClientErrorsOver = "clients get answers again"
	// SlowDisk has "slowest", "average" and "writes".
	SlowDisk     = "the disk is slow"
	SlowDiskOver = "the disk is fast again"
	// NoWrites has "error", such as that of a full disk.
	NoWrites     = "writes are refused"
	NoWritesOver = "writes are accepted again"
	// Silent has "peer", and "error", which tells a process that is gone from one that hangs.
	Silent     = "a node does not answer"
	SilentOver = "the node answers again"
	// Corrupt has "peer", an address.
	Corrupt = "a connection between nodes is closed, and what was under way on it is sent again or reported as failed"
	// NoLeader has "voters" and "silent", those of them that do not answer.
	NoLeader     = "the group has no leader"
	NoLeaderOver = "the group has a leader again"
	// HotSlot has "slot", "leader", the node that serves it, "share" and "ops", its operations a second.
	HotSlot     = "one slot has most of the load, and a slot cannot be split"
	HotSlotOver = "no slot has most of the load any more"
	// SnapshotLoop has "times".
	SnapshotLoop     = "the replica installs one snapshot after the other"
	SnapshotLoopOver = "the replica installs no more snapshots"
)

// Damaged files.
const (
	DamagedAside  = "damaged files: the replica is set aside and starts empty; the leader will send the data"
	DamagedClosed = "damaged files: the replica stays closed until the map tells who has its data"
	DamagedMap    = "damaged files of the shard map: " // and what follows from that
)

// Certificates: how such lines begin.
const (
	Certificate    = "the node's certificate, or its CA's, "
	NewCertificate = "the new certificate cannot be used"
)

// Leadership.
const (
	Serves     = "serving as leader"
	HandsOver  = "handing leadership over"
	LeaderLost = "the leader is lost: it does not answer, and no other is known"
	// Resigns has "reason", such as EntriesLost.
	Resigns     = "the leader cannot do its work, and resigns"
	EntriesLost = "its entries do not reach a majority"
	MovedAway   = "the replica has moved away: it is closed and its data deleted"
	MoveBegins  = "migration begins"
)

// The end of a leadership, as the leader and as each follower saw it. Both lines have the leader's term.
const (
	// LeadershipEnds has "reason" and ContactAgo.
	LeadershipEnds = "leadership ends"
	// FollowingEnds has "leader" and HeardAgo.
	FollowingEnds = "no longer following"

	// ContactAgo is the age of the newest request that a majority has answered. The leader served no later request of a client.
	ContactAgo = "contact_ago"
	// HeardAgo is the time since the leader's last request.
	HeardAgo = "heard_ago"
)

// The reasons of LeadershipEnds.
const (
	EndFailure    = "failure"
	EndShutdown   = "shutdown" // of the replica, usually with its node
	EndResigned   = "resigned" // without a handover
	EndLostQuorum = "lost quorum"
	EndHandover   = "handover"
	EndRemoved    = "removed"
	EndDeposed    = "deposed" // by a later term
)

// Faults that were injected.
const (
	Fault     = "a fault begins"
	FaultEnds = "a fault ends"
	// FaultFired has "times", the hits since the last such line. For a fault of clients it has the "command", "key" and "client" of the
	// last hit. FaultMissed has "command".
	FaultFired  = "a fault has fired"
	FaultMissed = "a command has passed a fault that has not fired yet"
)

// Messages of hashicorp/raft.
const (
	RaftLeads     = "entering leader state"
	RaftFollows   = "entering follower state"
	RaftCandidate = "entering candidate state"
	RaftVote      = "vote granted" // to the node of the line; "from" is the voter
	RaftWon       = "election won"
	RaftAddedPeer = "added peer, starting replication"
	RaftStepsDown = "failed to contact quorum of nodes, stepping down"
	RaftTimeout   = "heartbeat timeout reached, starting election"
	RaftHasLeader = "rejecting pre-vote request since we have a leader"
	RaftNoContact = "failed to contact"
	RaftRemoved   = "removed ourself, shutting down"
	// RaftSnapshotLater is in the error of a snapshot that is tried again after a change of members.
	RaftSnapshotLater = "wait until the configuration entry"
)

// maxName is how many bytes of a key or a session a trace has.
const maxName = 256

// ShortName returns the beginning of a key or a session by which a trace names it. It splits no character of UTF-8.
func ShortName[T string | []byte](name T) T {
	if len(name) <= maxName {
		return name
	}
	end := maxName
	for end > maxName-utf8.UTFMax && !utf8.RuneStart(name[end]) {
		end--
	}
	return name[:end]
}
