package summary

import (
	"cmp"
	"fmt"
	"slices"

	"raftkv/kv/wire"
)

// fullDiskIssue says how much to free on a node's disk. The node names only the distance to --min-free. If it lags, catching up takes
// the freed space first.
func fullDiskIssue(s *Scene, n *Node, p *wire.Problem) issue {
	say := Headline{Severity: Degraded, Text: fmt.Sprintf("The disk of %s is nearly full, so %s.", n.ID, refusalText(n.Leads))}
	outcome := "; writes resume automatically."
	if slices.ContainsFunc(s.Nodes, refusesWritesWithFreeDisk) {
		outcome = "; that alone is not enough."
	}
	catchUpMiB := mebibytes(catchUpBytes(s, n))
	free := fmt.Sprintf("Free %d MiB", mebibytes(p.MissingBytes)+catchUpMiB)
	if blocked := groupsAwaiting(s, n); len(blocked) > 0 { // deleting cannot help
		say.Text = fmt.Sprintf("The disk of %s is nearly full, and %s cannot commit until %[1]s has caught up.", n.ID, groupList(blocked))
		say.Detail = fmt.Sprintf("%s%s Catching up takes about %d MiB of that.", free, outcome, catchUpMiB)
		return issue{rank: rankFullDiskBlocksCommits, headline: say}
	}
	say.Detail = free + ", or delete keys" + outcome
	if p.MissingForDeletesBytes > 0 {
		say.Detail = fmt.Sprintf("%s, or free %d MiB and then delete keys%s", free, mebibytes(p.MissingForDeletesBytes), outcome)
	}
	if catchUpMiB == 0 {
		return issue{rank: rankWritesRefused, headline: say}
	}
	say.Detail += fmt.Sprintf(" %s lags, and catching up takes about %d MiB of that.", n.ID, catchUpMiB) +
		" Until then, deleting only some keys may free nothing."
	return issue{rank: rankLaggingOnFullDisk, headline: say}
}

// refusesWritesWithFreeDisk reports whether a node has a problem that stops some writes, and that disk space does not cure.
func refusesWritesWithFreeDisk(n Node) bool {
	return n.has(wire.ProblemMemoryFull, wire.ProblemFailure, wire.ProblemLockedSlots, wire.ProblemMaxClients,
		wire.ProblemEmptyFolder, wire.ProblemMissingSlots, wire.ProblemLostGroup)
}

// mebibytes rounds up.
func mebibytes(bytes int64) int64 { return (bytes + 1<<20 - 1) >> 20 }

// groupsAwaiting returns the groups in which a node lags, and whose other available voters are no majority.
func groupsAwaiting(s *Scene, n *Node) (ids []uint32) {
	for _, g := range s.Groups {
		votes := slices.ContainsFunc(g.Replicas, func(r Replica) bool { return r.Node == n.ID && r.Role != wire.RoleLearner })
		away := slices.DeleteFunc(unavailableVoters(s, &g), func(id string) bool { return id == n.ID })
		if votes && slices.Contains(n.Lagging, g.ID) && (len(away)+1)*2 >= countVoters(&g) {
			ids = append(ids, g.ID)
		}
	}
	return ids
}

// catchUpBytes estimates how much disk space a node's lagging replicas will take.
func catchUpBytes(s *Scene, n *Node) (bytes int64) {
	for _, g := range s.Status.Groups {
		own := slices.IndexFunc(g.Replicas, func(r wire.ReplicaStatus) bool { return r.Node == n.ID })
		if own < 0 || !slices.Contains(n.Lagging, g.ID) {
			continue
		}
		source := slices.MaxFunc(g.Replicas, func(a, b wire.ReplicaStatus) int { return cmp.Compare(a.Last, b.Last) })
		// A leader that waits for this copy does not serve yet, and so is not named.
		if leader := slices.IndexFunc(g.Replicas, func(r wire.ReplicaStatus) bool { return r.Node == g.Leader }); leader >= 0 {
			source = g.Replicas[leader]
		}
		bytes += missingBytes(&g.Replicas[own], &source)
		// As soon as there is room, each copy on the disk writes an overdue snapshot, and keeps the previous one. Nodes do not
		// report which disk they use, so every full one counts.
		for _, r := range g.Replicas {
			if other := s.Node(r.Node); other != nil && other.has(wire.ProblemDiskFull) {
				bytes += source.Bytes
			}
		}
	}
	return bytes
}

// missingBytes returns the size of the log that a replica lacks, and the growth of its snapshots.
func missingBytes(r, leader *wire.ReplicaStatus) int64 {
	if r.Last+1 < leader.First { // it needs the snapshot, and keeps its own files until that has arrived
		return leader.LogBytes + max(leader.Snapshot.Bytes, leader.Bytes)
	}
	log := leader.LogBytes
	if r.First >= leader.First { // its log is a part of the leader's
		log = max(log-r.LogBytes, 0)
	}
	return log + max(leader.Bytes-r.Bytes, 0)
}
