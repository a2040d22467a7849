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
// Within one group, correctness rests on validation alone. The lock queues (lockqueues.go) and key leases only make conflicts rare. mode.go
// says which transactions need no workspace.
//
// # Across groups
//
// A job with keys in several groups commits by two-phase commit. Its correctness also rests on the locks of slots, which are replicated
// state (kv/replication/fsm/locks.go). coordinator.go has the steps and their invariants, and docs/internals/transactions.md the proof.
// kv/admin/backup/cut.go and kv/replication/archive/transactions.go keep half a transaction out of a backup.
//
// Locks do not prevent every conflict: if a large collection or a stream expires during the run, the write must run again. So even a plain
// command can get BUSY, if it writes thousands of such keys while they expire one after the other. While the locks of a dead coordinator
// stay, scans, flushes, watches and backups of their groups wait too. If a group only commits slowly, each transaction that uses it makes
// all other writes across groups wait too.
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
package txn
