// Package txn implements optimistic concurrency control (OCC) for Lua scripts, MULTI/EXEC transactions and long
// commands. They run on one node, on private copies of their keys, and only their effects are replicated. Replicas
// never run scripts.
//
//  1. Read. A job runs in a Workspace (workspace.go). The workspace copies each key on first use, records its mod
//     revision in the read set (readset.go), and buffers all writes (execute.go). readindex.go says when that needs a read index.
//  2. Validate. The read set and the writes are proposed as one command (encode.go). When its entry is applied, every
//     replica compares the mod revisions with its state. That check is not in this package: see
//     kv/replication/fsm/optimistic_validation.go. It also validates WATCH for a plain EXEC.
//  3. Write or retry. If nothing has changed, the writes are applied atomically. Otherwise the command has no effect,
//     and the Runner runs the job again (optimistic.go).
//
// For example, a script reads k at mod revision 7 and increments it to 5. The command means "SET k 5 if k is still at
// revision 7". If another client's write of k commits first, the command is rejected and the script runs again.
//
// Jobs that wait for the same keys, and the jobs of one pipeline, share a workspace and a log entry (batch.go).
//
// A cheap EXEC without scripts skips the read phase, and its commands go into the log as they are: see mode.go.
//
// Within one group, correctness rests on validation alone. The lock queues (lockqueues.go) and key leases only make
// conflicts rare.
//
// # Across groups
//
// A job with keys in several groups commits by two-phase commit, which the leader of group 0 coordinates. Each group
// validates its part of the read set and locks its slots when it prepares; an entry in group 0 is the commit point; then
// each group applies or drops its writes and unlocks. Here correctness also rests on those locks, which are replicated state
// (kv/replication/fsm/locks.go). coordinator.go has the steps and their invariants, twophase.go the messages, and
// groups.go the reads from several groups.
//
// # Conflicts and failures across groups
//
// A write across groups locks its slots for the time of three log entries. If another client has changed one of its keys before it got
// the locks, it keeps them and runs again. A script that uses different keys in each run may lock whole groups for 1 s. Locks do not
// prevent every conflict: if a large collection or a stream expires during the run, the write must run again. So even a plain command
// can get BUSY, if it writes thousands of such keys while they expire one after the other.
//
// If the coordinator dies, its locks stay until group 0 has a new leader. Commands on the locked slots wait, and get CLUSTERDOWN if that
// takes too long; so do scans, flushes, watches and backups of their groups. If a group cannot commit, the transactions that use it get
// CLUSTERDOWN after 3 s, and the others are delayed once, by about 0.5 s. If a group only commits slowly, each transaction that uses it
// makes all other writes across groups wait too.
//
// # What a script sees
//
// A script works on copies, and keys get their versions only at the commit. So it differs from one in Redis in these points:
//
//   - KEYS, SCAN and DBSIZE see the script's changes, but may miss a key that another client adds meanwhile. The keys that FLUSHDB and
//     FLUSHALL delete count against the script's size limit (flush.go). The same holds in a MULTI.
//   - INFO does not see the script's changes. MEMORY and OBJECT see them only in a script across groups. In a MULTI, these two and the
//     commands about the connection or the node are answered after the others.
//   - INFO commandstats counts a script's commands at the node that runs it, once for each try. PUBLISH returns the number of
//     subscribers at that node.
//   - TIME returns a different microsecond to each script of a pipeline or MULTI.
//   - A script also runs again if a hash field that it used has expired. A command such as HGETALL uses all fields.
//   - If a script uses only strings, and creates a key and deletes it again, a WATCH of that key does not notice.
//
// # Workspaces in one group
//
// Whenever a workspace copies a key, it checks the read set again, so a script sees a consistent state of the keys that it names. Beyond
// 1,024 keys it checks less often. Strings are logged as their final values. Once a script uses a collection, its write commands are
// logged instead, in a deterministic form: SPOP names the members that it chose. The scenario script-failover runs scripts in a failover.
//
// A MULTI runs in a workspace if it only reads, contains a script or a command on all keys, or is too expensive to execute on every
// replica (mode.go). Otherwise, and without WATCH, it stays on the event loop like a plain write.
//
// optimistic.go lists who waits after each conflict. These locks and leases may vanish in a failover. At the standalone port of a divided
// cluster, a script that still conflicts uses two-phase commit instead of getting BUSY.
//
// A leader takes no read index before a script (readindex.go). So a leader that is cut off notices it only after it has proposed the
// entry, and answers UNCERTAIN. A script that writes nothing takes a read index instead, so EVAL_RO never gets UNCERTAIN. An EVAL that
// only reads can get it if it was sent on to another node or to the coordinator: without an answer, the client's node cannot know that
// it wrote nothing.
//
// # Details of two-phase commit
//
// A group executes only commands on its own keys, so split.go rewrites the others: LMOVE becomes a pop and a push, and RENAME becomes DEL
// and RESTORE. Each key expires by its own group's time (groupclocks.go). kv/replication/fsm/twophase_effects.go covers flushes and
// RAFTKV.ONCE.
//
// The leader defers a write to a locked slot, and logs it directly after the resolve step. If one reaches the log anyway, the state
// machine refuses it and the rest of its entry, and the nodes retry in order. SCAN, KEYS and backups wait for the transaction that is
// prepared when they begin. Commands on other slots can be delayed too: no entry follows a step before that is applied, and a leader
// defers a whole forwarded batch if one of its keys is locked.
//
// A leader asks for a resolve step when its locks are older than 100 ms (kv/node/transactions.go), which also covers a late prepare.
// stalls.go keeps a stalled group from holding up all transactions. If the coordinator's answer is lost, the client's node fences the
// request off, or else closes the client's connection.
//
// A read across groups (groups.go) also checks that a missing key was not created and deleted in between. After two failed checks it
// goes to the coordinator. Most reads also take a read index before they copy, because the check covers neither the time nor searches
// of the keyspace. MGET and EXISTS need neither: if the node has replicas of all their groups, they copy these as they are, and get a
// third try, because the first may only bring the replicas up to date.
//
// A backup must not contain half a transaction. kv/admin/backup/cut.go has the argument for a backup of the present, where only an
// admin's backup may pause the coordinator. A backup of the past uses the transaction's commit timestamp, which is the highest time in
// the groups' votes (kv/replication/archive/transactions.go). That works only if all keys are cut at the same timestamp.
package txn
