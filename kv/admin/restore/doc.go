// Package restore loads keys from files into a running cluster.
//
// It verifies a backup or an RDB file to its end and then reads it again. Files of commands are executed in memory
// instead (emulator.go). The restore is atomic across groups, by a two-phase commit whose decision is an entry in slot
// 0 (atomic.go):
//
//  1. Stage: the command packs the keys and sessions of each slot into chunks and sends them to
//     the slot's group (RAFTKV.BRING). From feature level 8 on, a large collection goes one chunk
//     at a time, and the group builds it as they arrive (largecollections.go).
//  2. Check: each slot names the keys that exist with another value (RAFTKV.SHOW ... CHECK). If
//     there are any, and neither --replace nor --skip is set, the command drops the chunks.
//  3. Decide: one entry in slot 0 says that the restore takes place, how, and in which slots.
//     Before this entry nothing has happened; after it the restore cannot fail.
//  4. Commit: one entry for each slot installs its chunks (RAFTKV.SHOW). 100,000 keys take about a second.
//
// Chunks, decisions and results are sessions that no client can have, with sequence number 0
// (kv/replication/fsm/pending.go). So snapshots contain them, they move with their slot, and they
// expire after a day. Every step can be repeated.
//
// If the command dies after the decision, the leader of slot 0's group completes the restore (kv/node/restore.go).
// Until the decision, the command writes a heartbeat into slot 0 every 5 s; after 30 s without one, the leader aborts
// the restore. If a restored session exists already, the one with the higher sequence number wins.
// Restored sessions last an hour. No lock is set back (package lockrecord). A concurrent FLUSHALL may make the restore fail.
//
// Before feature level 3, and for users without the role admin, the command writes each key by
// itself, without sessions (keybykey.go): SET ... NX GET, or SET with --replace. Clients then see each key as it
// arrives, and a second run finishes an interrupted restore. After an unknown outcome it sends a
// write again; with --replace that may overwrite a newer value of a client.
//
// A cluster that begins with a backup restores it in the same way, with --skip. The file
// restore.json in its data folder says so until the restore has ended.
//
// # Memory
//
// The nodes hold the staged data beside the keys that it replaces. Strings, and collections of up to 16 KiB, are also in
// memory twice while their slot commits. That matters for the databases 1 to 15, each of which is a single slot.
//
// # Files
//
// Each kind of file may be compressed with gzip. A file that is damaged, incomplete or from a newer version changes nothing.
//
//   - An append-only file may begin with an RDB part. A truncated last command or transaction is dropped, with a warning.
//   - An appendonlydir is named by its folder or its manifest. A single part is refused if another one has writes.
//   - A file of commands has commands on keys, SELECT, MULTI and EVAL, as RESP or as lines with the quoting of redis-cli.
//     Lines that begin with # are comments.
//
// Commands run without the cluster's keys, and only their result is restored. If one cannot be read or executed, the error
// names its line, and nothing changes. An RDB file of the same data avoids that.
//
// Functions, values of modules, arrays, and databases that the cluster lacks are left out. They are named, and the exit
// code is 1, also of `raftkv up --restore`. With --keys, functions cause only a warning. The settings of modules never
// cause more than a warning.
//
// A restore of some keys has no sessions, because their stored replies may contain other keys.
package restore
