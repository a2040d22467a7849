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
package txn
