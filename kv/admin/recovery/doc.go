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
//  1. Recovery applies the log of each copy to the end, because without a quorum it cannot tell which entries were committed.
//  2. If two copies claim a slot, it takes the one that owned the slot last.
//  3. It turns each group into a snapshot with one new member and an empty log.
//  4. It gives the map an epoch above all that any copy has seen, and the cluster a new id and secret.
//  5. It commits the new files by one rename.
//
// With several folders, all groups get the log store of the first one. Slots that no folder has begin empty. Slots whose only copy is
// incomplete, or from before they moved to another group, keep the keys that are left. The user must accept both losses. A transaction
// across groups survives wholly only if the folders have its entries in all its groups, and the decision to commit.
package recovery
