// Package migrate carries one migration out: slots move from one group to another while both serve. It is a driver over two small
// interfaces, Source and Target, whose operations are idempotent entries in the logs of the two groups, and over the controller's Record.
// The logs hold all state: a driver may die at any moment, and the next one asks both sides and goes on (driver.next).
//
// docs/internals/migration.md has the protocol, and says why each of its steps is safe. Options has the bounds, and kv/cluster/migration
// paces the copy and handles a lost source or target.
//
// # Entries
//
// A migration's number is the epoch at which the controller recorded it, and its record is its item in the shard map. Each step is
// an admin command with that number, such as RAFTKV.EXPORT (kv/replication/fsm/move_commands.go). The data travels in numbered parts.
// A run identifies one driver's stream of parts, and the target accepts only those of the run that INSTALL has named.
//
// Both logs remember the last 256 ended migrations with their outcome, and refuse to begin an unknown one that is older. So a migration is
// Forgotten only if it has waited while 256 others ended in that group. If the target has forgotten a migration that the source has sealed
// or forgotten, neither log shows the outcome. An operator must find out which group serves the slots.
//
// # Digests
//
// The store keeps the digest as a sum for each slot, so FREEZE, SEAL and ACTIVATE look at no key. The digest leaves out the time of a
// session's last use. A key may expire by the target's clock while it arrives. The target then keeps it in its digest until the source
// says that the key is gone, or the two digests would differ. If they differ all the same, which would be a bug, the driver wipes the
// target's copy (WIPE) and copies everything again.
//
// # Bounds
//
// Parts and deletions are small, so that no entry delays clients for long (export.go and erase.go in kv/replication/fsm).
//
// On a slow link a large part may time out, and still commit. So the driver asks the target before it sends the part again, and allows
// more time after each timeout. After ten tries the round starts again. A cancel waits for the current try.
//
// A record of the store is never split, and must fit into one log entry. An inner node of a collection's tree can exceed that size
// if several huge members share a long prefix. Such a collection cannot move.
package migrate
