// Package group runs one replica of one Raft group. This overview has its timeouts and rare cases. docs/internals/replication.md explains
// the design, and most files begin with their invariants. Times are those of the default profile.
//
// # Batches
//
// On three nodes the fixed cost of an entry equals that of about thirty commands. An entry is cut at 2 MiB or 8192 commands, and a
// larger proposal gets its own entry. If Raft does not answer for 5 s, the clients of an entry in flight get UNCERTAIN, and no
// further entry leaves before it has an outcome. Proposals that have waited for 5 s get BUSY, without any effect. That is the
// backpressure on writers.
//
// One policy paces entries, forwarded batches and read rounds (batching.go). Heartbeats measure the round trip for it.
//
//   - Between near nodes one batch is in flight. After its replies, the next one waits briefly for the clients that usually send
//     their next command at once (MaxBatchDelay). Otherwise they would form two halves that take turns, at twice the latency.
//   - Between distant nodes a window pipelines up to 16 batches (kv/platform/timing/window.go). If one usually takes 23 ms, of which
//     20 ms are the round trip, the next leaves after 3 ms. Nodes are distant if the network takes at least 1 ms, and a third of a
//     batch's time.
//
// Order does not depend on the window, because a connection has one proposal at a time in a group. But the checks of locks, memory
// and disk space look at the applied state. So no entry follows a transaction's step, an administrative entry or a batch above
// 256 KiB before that is applied.
//
// # Reads
//
// The heartbeats of a read round go only to as many followers as a quorum needs: those that answered most recently. For a request
// of a non-voter, or in a group of more than three voters, the leader makes a round before it tells a follower the read index.
//
// The follower must then learn that the index is committed. Heartbeats do not carry the commit index, so the leader appends an empty
// entry. While followers keep asking, it announces each commit instead, because such entries would delay writes (publish.go).
//
// A plain read such as GET checks only its own keys and hash fields for expiry, at either port. If one is due, it takes a second
// round with a tick. Scripts, searches, long reads such as DUMP, HTTP and MGET across groups wait for a tick if any key of the group
// is due.
//
// # Elections
//
// The timeout is 250 ms. A follower asks for pre-votes 1 to 1.8 timeouts after its last contact with the leader (timeouts.go). If it
// does not win, it tries again after one to two timeouts. It votes for another once its leader has been silent for one timeout.
// A pre-vote that it grants restarts its own wait once, or it might campaign while the candidate syncs its term.
//
// Late heartbeats extend a follower's timeout by up to 750 ms (jitter.go). If the follower itself was cut off for less than a second,
// the heartbeats count as late too.
//
// When the term changes, reads stop waiting for the old leader. Forwarded writes wait up to 200 ms more, because its answer may be on
// the way. A node without a replica sees no terms, so its clients wait about 4 s for a leader that is frozen or cut off.
//
// On slow disks the timeout grows (backoff.go). The cap is 5 s, so a candidate tries again within 10 s after a fault heals. Only
// followers get a long heartbeat timeout. Raft derives the interval of heartbeats from it, so a winner with a long one could step
// down before its first heartbeat.
//
// # Handovers
//
// The successor must have the whole log, and may store it at most a heartbeat timeout later than the quorum. A node that shuts down
// prefers a successor that is not sick. A follower that replays its log, or whose node still answers LOADING, says so in each
// response to an append. It is handed a group only if the leader must go and no other voter can take it. It still votes as usual,
// and may win an election.
//
// During a handover or an election (Group.Settling), commands wait for the next leader, as they wait for a moving slot
// (kv/frontend/routing/router.go). Without a quorum the wait ends after a second with CLUSTERDOWN. No wait is longer than 3 s.
//
// # Leaders that resign
//
// Each leader examines itself twice a second (fitness.go), also with the balancer off. It tries to resign if its disk is full, if
// slow writes add up to 4 s, or if the replication to a quorum makes no progress for 4 s. If other voters would do better
// (successors.go), it hands over to one that has the whole log. If none has, it stops sending heartbeats, so that they elect another
// leader.
//
// A small test message may pass where real entries fail, and a disk may stall in bursts. So a leader that has resigned for a slow
// disk, or for entries that did not arrive, is on probation: the balancer gives it no leadership for 10 s. That time doubles with
// each repetition, up to 5 minutes. If entries did not arrive, the replica also waits 3 s before each campaign. That delays a
// failover if no other replica can win.
//
// # Full disks
//
// space.go and quorumspace.go have the rules, and raftlog/space.go the marks of free space. A transaction whose decision is refused
// aborts. The followers' reports of their space are coarse, so a large delete or a resolve step may still not fit there. A full leader
// resigns if a quorum of others has room, or if it refuses deletes that another voter could commit.
//
// Elections and reads continue without a free byte, until the ticks have used up the log's allocated space. Meanwhile reads wait 10 ms
// before a tick, so that it lasts longer. A sparse segment keeps 1 MiB for ticks, or less if under 14 MiB were free. A preallocated segment
// is given up after data is deleted, or if the space of all such segments would lift the disk above --min-free. For that sum a node
// assumes that all nodes share its disk.
//
// File systems differ. One without sparse files needs 16 MiB for each new segment. btrfs, and probably APFS, copies on write, so it
// needs a little free space even to elect a leader. On btrfs and XFS a node needs some space to start. A write to a running log
// that finds no room waits for space (raftlog/retry.go).
//
// # Starting
//
// A node opens its replicas one after the other (open.go), and answers LOADING until all are open. The leader's replay goes first,
// because clients wait for it: a follower pauses its replay while its leader replays, but acknowledges new entries. Several
// processors replay commands of different slots at the same time (fsm/replay.go).
//
// A replica that starts notes in the file "applying" which entry it is applying. The next start can then count the crashes at the
// same entry (package poison).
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
// Group 0's leader raises a level only when all nodes support it (kv/cluster/balancer/featurelevel.go). An older program stops at
// that entry, or at a later snapshot. A new command on data needs a level (Spec.Level) even if it only reads, because a replica
// refuses a whole transaction with an unknown command. A new command or rule of the shard map needs a level too.
package group
