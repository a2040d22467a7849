// Package backup copies the data of a cluster into one file, as of now or of a past moment, and reads such files.
//
// # Format
//
// A backup is a magic number, "RKVBACK1", and frames, numbers in little endian:
//
//	0   kind: 1 head, 2 data of a part, 3 end
//	1   0, three times
//	4   number of the part, 4 bytes; 0 in the head and the end
//	8   length of the payload, 4 bytes
//	12  CRC32C of the 12 bytes before and the payload, 4 bytes
//	16  payload
//
// The head is a JSON Head, and comes first. The data frames of a part, concatenated, are a snapshot (package snapshot)
// of some slots of one group at one moment. Parts are copied concurrently, so their frames are interleaved. The end is
// a JSON End, and comes last. It lists the valid parts: an interrupted part stays in the file, and other parts have its
// slots.
//
// # Taking a backup
//
// Take asks all groups at the same time for their slots (GET /v1/backup/{group}). A replica
// waits for a read index, takes an image of its state and streams it at the pace of snapshots.
// Take writes the data as it arrives, so its memory stays small.
//
// Each slot is in the file once. A group gives only slots that it serves in the image. Take asks
// again for the slots that no group gave because they were moving; these are then from a later
// moment. If a part breaks off, or its node sends nothing for 10 s, Take asks the next replica.
// The backup fails if no node has served the remaining slots for 30 s.
//
// The format resp writes the whole backup to a temporary file first, because an interrupted part cannot be removed from
// a stream of commands.
//
// # Point-in-time recovery
//
// PointInTime fetches a snapshot and the following log from each group (package archive), and replays them in its own
// process, one group at a time: a node has no memory for a second copy of its state. Slots that were migrating at that
// moment come from the source group.
//
// A removed group has no history, and neither has a node with --log-store boltdb.
//
// A flush is many entries in several groups. A backup before any one of them has all groups as they were before the whole
// command began, and fails if the history does not reach that far (flush.go). Some cases have no clean answer:
//
//   - At a Redis port a flush covers only the groups that the node leads, so a cluster client sends one to each node. If
//     other groups were flushed before the named entry, it is unknown how many of these commands the user wants to undo.
//     The backup fails, and lists the last flush of each group.
//   - Of two flushes of one group at the same time, only the later one may be undone.
//   - A restore is many entries too. A backup of a moment between them fails, and asks for an earlier one.
//
// A backup of the past has each transaction across groups wholly or not at all, with two exceptions:
//
//   - The transaction used a slot that was moving, while the clock of a third group was ahead.
//   - The transaction ran during the flush that is undone, and that flush took steps (kv/frontend/keyspace/flushsteps.go).
//
// Versions, which is behind `raftkv history`, reads the replica with the longest history. If it finds no key, it says
// where and how far back it has looked.
//
// # Concurrent changes
//
// The groups are copied within milliseconds of each other. If a part must be requested again, and a transaction across
// groups, a restore or a move of slots has happened meanwhile, the backup starts over (cut.go). So it has a concurrent
// atomic restore wholly or not at all. While a restore makes its keys visible, the backup waits for up to 30 s, and then
// fails.
//
// # Commands for Redis
//
// The format resp is written for Redis 7.0. Redis 6.2 gets all data too, but rejects the commands that set the counters
// of streams. Streams keep their groups and pending entries, but not the idle times of consumers. The writer holds one
// stream for each group in memory.
//
// Redis 8.8 and Valkey 9.1 changed how they encode a field or value of exactly 16,378 or 2,097,146 bytes in a stream. raftkv reads
// both encodings, but none suits all servers, and DUMP writes the older one. Commands do not depend on the encoding.
package backup
