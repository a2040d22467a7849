// Package recovery recovers from the permanent loss of a quorum, like etcd's --force-new-cluster. It reads the copies
// of groups in the surviving data folders, decides which copy continues with which slot, and writes them as the only
// replicas of a new single-node cluster.
//
// It can also remove a poison entry from the logs of a cluster that otherwise stays the same (skip.go).
//
// raft.RecoverCluster does something similar for one group, in place. Here all groups of a node change at once, and a
// crash must leave either the old or the new ones. So the new files are written beside the old ones, which are then set
// aside.
//
// # Several folders
//
// The newest copy of each group counts, and all groups get the log store of the first folder. The report names the slots
// that no folder has, with the nodes that had them. It also names the slots whose only copy is incomplete, or from before
// they moved to another group. If the user accepts these losses, the first kind begins empty, and the second keeps the keys
// that are left (assign.go).
//
// A transaction across groups survives wholly only if the folders have its entries in all its groups, and the decision to
// commit.
//
// # Damaged folders
//
// If all copies of a group are damaged, recovery begins at the newest intact snapshot. It reads each later entry from any
// log or history in which that entry is intact, stops at the first one that is damaged everywhere, and describes the lost
// writes (salvage.go). In a boltdb log, a damaged page makes all entries below it in the B-tree unreadable.
//
// A log may also have lost its end. That loses nothing if it hits one of three voters, because one of the other two has
// each committed write. If it hits more than half of the voters, it counts as a loss (losses.go).
//
// # Skipping an entry
//
// A skip needs free disk for a copy of the group's log and snapshot. The original files stay in
// before-recovery-TIME/group-N, with the group's history. If the entry is a step of a restore, that step's keys are lost.
//
// The group's term jumps by two million, so that a rewritten log wins against the original. A replica that was missed
// then gets the new log from the leader, or is replaced.
//
// A node does not know why it died. It never reports a single death, but it may blame a harmless, slow entry if a kill -9
// or a power cut hits two starts in that entry. So if a node names entries of two groups, only the one that explains the
// deaths should be skipped. If the nodes name another entry after a skip, that one needs a skip of its own.
//
// # Building the new cluster
//
//  1. Recovery applies the log of each copy to the end, because without a quorum it cannot tell which entries were committed.
//  2. If two copies claim a slot, it takes the one that owned the slot last.
//  3. It turns each group into a snapshot with one new member and an empty log.
//  4. It gives the map an epoch above all that any copy has seen, and the cluster a new id and secret.
//  5. It commits the new files by one rename.
package recovery
