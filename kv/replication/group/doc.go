// Package group runs one replica of one Raft group: it turns writes into log entries by group commit (proposer.go), finds safe points for
// reads (readindex.go), and changes membership. docs/internals/replication.md explains the design, and most files begin with their
// invariants. Timing has the times that depend on the network, and group.go the others.
//
// # Starting
//
// A node opens its replicas one after the other (open.go), and answers LOADING until all are open. Several processors replay commands of
// different slots at the same time (fsm/replay.go).
//
// # Damaged files
//
// Damage is a wrong checksum, for example, or a missing folder of a group. The shard map shows whether other nodes store the group;
// for group 0, node.json does. If they do, the node notes in the folder that the replica is lost, moves the files to
// groups/N.damaged-TIME, and asks the controller for a new replica id (kv/node/damage.go). These cases are special:
//
//   - Damage in the last append before a crash looks like a torn write, and is cut off. After an orderly stop the node knows the end
//     of its log, and finds the damage (rememberEnd in raftlog/stable.go).
//   - If the log's newest file is missing or too short, that counts as damage, unless the node can prove that no entry is lost
//     (raftlog/newestfile.go, raftlog/tailcheck.go).
//   - If the newest snapshot is damaged, the node uses no older one, because the log may not reach back to it.
//   - If the nodes' folders are from different times, the group continues from the older ones (diverged.go).
//   - Before bbolt opens a file for writing, the node checks its pages and bucket names (raftlog/boltcheck.go). The values in raft.db
//     have no checksum.
//
// # Feature levels
//
// A new command on data needs a level (Spec.Level) even if it only reads, because a replica refuses a whole transaction with an unknown
// command. A new command or rule of the shard map needs a level too.
package group
