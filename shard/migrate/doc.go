// Package migrate moves slots from one group to another while both serve. This overview has the driver's decisions, its bounds and the
// rare cases. docs/internals/migration.md has the steps and the proof.
//
// # Entries
//
// A migration's number is the epoch at which the controller recorded it, and its record is its item in the shard map. Each step is
// an admin command with that number, such as RAFTKV.EXPORT (kv/replication/fsm/move_commands.go). The data travels in numbered parts.
// A run identifies one driver's stream of parts, and the target accepts only those of the run that INSTALL has named.
//
// # Phases
//
// Each group's log has a phase for the migration. Normally the source goes through Unknown, Exporting, Frozen, Sealed, Deleting and
// Deleted, and the target through Unknown, Installing and Activated. A canceled migration ends with Canceled in the source, and with
// Aborting and Aborted in the target. Forgotten means that the migration is too old for the group to know its outcome.
//
// driver.next reads the phases, and takes the first case that fits. The last three are the normal ones.
//
//  1. The source is Deleting or Deleted, or it is Sealed and the record has ended: finish. The move has succeeded, because a cancel
//     would have set the source to Canceled before it ended the record. The target is not asked: it may have passed the slots on,
//     and been removed.
//  2. The source is Unknown, Exporting or Frozen, and the record is canceled: undo. Without a seal the target cannot own the slots.
//     So the source stops tracking changes, even if the target is down.
//  3. The target does not answer. A Frozen source thaws, because clients are waiting. In other phases the driver fails, and is
//     started again.
//  4. The target is Activated: finish. The map changes, and then the source deletes its keys.
//  5. The target is Forgotten, and the source is Sealed or Forgotten. Neither log shows the outcome, so Run returns an error. An
//     operator must find out which group serves the slots.
//  6. The record is canceled, the source is Canceled or Forgotten, or the target is Aborting, Aborted or Forgotten: undo. A sealed
//     source serves again only after the target has aborted.
//  7. The source is Unknown: the migration begins with EXPORT.
//  8. The source is Exporting: copy, freeze, and go straight on to the handover. An interrupted copy resumes after its last complete
//     round, and a complete one gets another round before the freeze.
//  9. The source is Frozen or Sealed: handOver resumes the interrupted handover.
//
// Both logs remember the last 256 ended migrations with their outcome, and refuse to begin an unknown one that is older. So a
// migration is Forgotten only if it has waited while 256 others ended in that group.
//
// # Canceling
//
// CANCEL makes the source's slots owned again; after a seal the driver fences the attempt first. ABORT makes the target's slots absent,
// and the target refuses this migration for ever. Then the controller removes the record. kv/cluster/migration/orphans.go has the rules
// for a source or a target whose other side is lost.
//
// # Digests
//
// The store keeps the digest as a sum for each slot, so FREEZE, SEAL and ACTIVATE look at no key. The digest leaves out the time of a
// session's last use. A key may expire by the target's clock while it arrives. The target then keeps it in its digest until the source
// says that the key is gone, or the two digests would differ. If they differ all the same, which would be a bug, the driver wipes the
// target's copy (WIPE) and copies everything again.
//
// The source records a FLUSHALL as a single index instead of a tombstone for each key (kv/redis/store/trail.go), and the target then
// wipes its copy too.
//
// # Clients
//
// Commands that wait for a frozen slot continue at the new owner, in order. Commands on all keys ignore the slots that a group does not
// serve (kv/redis/store/gate.go).
//
// # Bounds
//
// Parts and deletions are small, so that no entry delays clients for long (export.go and erase.go in kv/replication/fsm). The driver
// gives an attempt up after a freeze of 500 ms, or 2 s with --profile wan. Options has the other bounds.
//
// The clients' latency is the backpressure on a migration (kv/cluster/migration/pacer.go). The driver begins with at most 24 MiB/s.
// It speeds up while the latency at the nodes of both groups stays as it was, and slows down when it rises.
//
// On a slow link a large part may time out, and still commit. So the driver asks the target before it sends the part again, and allows
// more time after each timeout. After ten tries the round starts again. A cancel waits for the current try.
//
// A record of the store is never split, and must fit into one log entry. An inner node of a collection's tree can exceed that size
// if several huge members share a long prefix. Such a collection cannot move.
package migrate
