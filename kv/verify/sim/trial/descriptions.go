package trial

import "slices"

// Descriptions has one line for each of Sequences. docs/reference/faults.md sends its readers here.
var Descriptions = map[string]string{
	// Links, disks and processes.
	"held-packets":   "packets between a node and one or all others are held back, and delivered when the fault ends",
	"slow-links":     "all links of a node get a delay of 20 to 600 ms",
	"narrow-links":   "a node's connections send only 32 KiB/s, and a client writes a large value at that node",
	"thin-leader":    "a node's links have just enough bandwidth for the traffic of an idle cluster",
	"resets":         "a node's connections to other nodes or to clients are reset, up to eight times",
	lostAnswers:      "some calls between nodes succeed but report a failure; with several groups, a slot moves meanwhile",
	"crash-in-write": "a node loses power between two system calls, while it writes its log, a snapshot or another file",
	fullDisks:        "up to three nodes have less free disk space than --min-free",
	"restart":        "a node shuts down cleanly, and starts again",

	// Raft.
	"crashes-in-election": "the leader loses power, and random nodes reboot during the election",
	"winner-cut-off":      "the winner of an election is cut off, and its voters reboot and vote again",
	"unsynced-leader":     "the leader replicates entries, loses power before its own fsync, and then reaches only a follower without them",
	"late-answers":        "the followers' answers reach a leader only after they have elected another one",
	"late-votes":          "votes reach a candidate only after another node has won a later term",
	"slow-step-down":      "a leader votes for its successor but is slow to step down, and a client reads from it",
	"early-read":          "a client reads from a new leader that cannot commit yet, and does not know the last commit of the old one",
	"failing-disk":        "the leader's fsync fails for an entry that its followers have, and it is asked for a snapshot before it exits",
	"lagging-follower":    "a follower misses entries that are then compacted, so it needs a snapshot; often a slot moves meanwhile",
	awkwardInstall:        "a follower receives a snapshot while it writes its own, or reboots right afterwards; then it campaigns",
	slowWinner:            "a new leader has a slow disk, and its first entry misses a voter; a learner dies just before its promotion",
	stalledLeader:         "a leader stalls before it appends forwarded writes, is deposed, and wins again; they must happen only once",
	fullAtConflict:        "the leader's disk fills up while its log ends with an entry that its successor must overwrite",

	// Clients and limits.
	lateRequests:          "forwarded commands are held back on their way to the leader, often until later ones have overtaken them",
	"racing-transactions": "several transactions WATCH the same large hash and share a batch; at most one may succeed",
	contendedKeys:         "scripts of several nodes contend for keys over slow links; a write whose answer is lost must keep its order",
	Eviction:              "a client writes more keys with an expiry than fit into memory",
	smallLimits:           "some limits shrink for the rest of the run, such as the log kept after a snapshot and the distance for pipelining",
	burst:                 "the clients' pauses are 40 times shorter for a moment",
	quiet:                 "the clients send nothing for a while",
	disruptedWrites:       "writes of all kinds begin just before a fault; each must be atomic, happen at most once, and match its reply",
	sampleData:            "a client stores kinds of data that no workload keeps; they must be unchanged at the end of the run",
	blockedClients:        "clients block on a list; at the end of the run no element may stay in it while one of them waits",
	rareCommands:          "a client sends commands that no workload uses, and checks the replies; no key may survive a final FLUSHALL",

	// Operators.
	"add-node":      "a node joins, and is later drained and removed",
	"remove-node":   "one of the original nodes is drained and removed; a small cluster first gets another node",
	"drain":         "a node is drained, and undrained whether or not the drain has finished",
	changeCopies:    "the number of copies is set to 5 or 1, and then to 3",
	"failed-join":   "a node joins that no other can dial, and an old node is removed as soon as the cluster reports it as drained",
	slowLearner:     "the leader changes while a new replica loads a snapshot for longer than a learner may be silent",
	"wipe":          "a node loses all its files, as with a new disk",
	"empty-folder":  "a node starts with an empty data folder, and later with its own again",
	"empty-folders": "two nodes of one group start with empty data folders, and later with their own again",
	"old-folder":    "a node starts with a copy of its data folder that is some seconds old; a slot may have moved since",

	// Liveness.
	liveness:           "a minority of the nodes stays dead, paused, cut off or out of disk space; the others must make progress",
	"liveness-partial": "a minority loses the entries that it sends, or has very slow disks or one cut link; the others must make progress",
	"liveness-narrow":  "all links carry 32 KiB/s; large values must still commit and migrate",
	livenessSlow:       "all disks are slow, and a leader is cut off; every group must still accept a write",
	livenessFull:       "only one disk has room; writes must be refused, while reads and deletes work",
	livenessSnapshot:   "a leader is paused while it sends a snapshot to a voter; the others must accept writes again",

	// Migrations, and transactions across groups.
	moveSlot:                "a slot that the clients use moves to another group",
	"interrupted-move":      "a migration is canceled halfway, or the node that drives it loses power",
	stalledMove:             "a migration stalls at some step: its answers are lost, or its source, its target or group 0 has no leader",
	addGroup:                "the slot of a numbered database moves to a new group before its leader has set the group up",
	"stalled-transaction":   "a prepared transaction waits while a client writes its key, its slot moves, or its coordinator is re-elected",
	"expiry-in-transaction": "a list expires between the prepare step and the commit of a transaction that uses it",
	"late-prepare":          "a prepare step arrives after its key has changed, or its coordinator has given up or been replaced",
	"uncertain-decision":    "group 0 commits a transaction, but the coordinator does not learn that, and reaches only one of the groups",
	"half-resolved":         "clients read both keys of a RENAME across groups while only one group has applied it",
}

// NeedsSeveralGroups reports whether a sequence needs more than one group.
func NeedsSeveralGroups(sequence string) bool { return slices.Contains(severalGroups, sequence) }
