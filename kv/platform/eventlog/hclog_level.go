package eventlog

import (
	"fmt"
	"log/slog"
	"strings"

	"raftkv/kv/platform/logline"
)

// routineRaftMessages are prefixes of Raft's warnings and errors about normal events: a new or lagging member, a lost
// election, or a failed message to an unreachable node, which the health monitor reports once.
var routineRaftMessages = []string{
	"rejecting vote request since",
	"rejecting pre-vote request since",
	"duplicate requestVote from",
	"Election timeout reached, restarting election",
	"new leader elected, stepping down",
	"no known peers, aborting election",
	"not part of stable configuration, aborting election",
	"heartbeat timeout reached, not part of a stable configuration",
	"failed to get previous log",
	"previous log term mis-match",
	"clearing log suffix",
	"appendEntries rejected, sending older logs",
	"peer has newer term, stopping replication",
	"failed to make requestVote RPC",
	"failed to appendEntries to",
	"failed to pipeline appendEntries",
	"failed to start pipeline replication to",
	"failed to heartbeat to",
	"failed to contact", // except "failed to contact quorum"
}

// raftLevel demotes Raft's routine warnings and errors to Info.
func raftLevel(level slog.Level, msg string, args []any) slog.Level {
	if level < slog.LevelWarn || msg == logline.RaftStepsDown {
		return level
	}
	if msg == logline.RaftTimeout {
		for i := 0; i+1 < len(args); i += 2 {
			if args[i] == "last-leader-id" && fmt.Sprint(args[i+1]) != "" {
				return level // it had a leader, and has lost it
			}
		}
		return slog.LevelInfo
	}
	for i := 1; i < len(args); i += 2 {
		if strings.Contains(fmt.Sprint(args[i]), logline.RaftSnapshotLater) {
			return slog.LevelInfo
		}
	}
	for _, begins := range routineRaftMessages {
		if strings.HasPrefix(msg, begins) {
			return slog.LevelInfo
		}
	}
	return level
}

func isRole(msg string) bool {
	return msg == logline.RaftFollows || msg == logline.RaftCandidate || msg == logline.RaftLeads
}

// isLimited reports whether a line of Raft's own level passes the Limiter. Granted and refused votes, and victories, never do.
func isLimited(level slog.Level, msg string) bool {
	if level < slog.LevelWarn { // a replica without a majority repeats these two at each election timeout
		return msg == logline.RaftCandidate || strings.HasPrefix(msg, "pre-vote campaign failed")
	}
	return !strings.HasPrefix(msg, "rejecting vote request") && !strings.HasPrefix(msg, "duplicate requestVote")
}
