// Package backup copies the data of a cluster into one file, as of now or of a past moment, and reads such files.
//
// format.go has the format. Take asks all groups at the same time for their slots (GET /v1/backup/{group}). A replica waits for a read
// index, takes an image of its state and streams it at the pace of snapshots. Take writes the data as it arrives, so its memory stays
// small. cut.go explains why the parts fit together. Each slot is in the file once. A group gives only slots that it serves in the image.
// Take asks again for the slots that no group gave because they were moving; these are then from a later moment.
//
// If the file is a symbolic link, the backup replaces its target.
//
// # Point-in-time recovery
//
// PointInTime fetches a snapshot and the following log from each group (package archive), and replays them in its own
// process, one group at a time: a node has no memory for a second copy of its state. Slots that were migrating at that
// moment come from the source group.
//
// A removed group has no history. flush.go has the rules for undoing a flush. Of two flushes of one group at the same time, only the later
// one may be undone.
//
// A backup of the past has each transaction across groups wholly or not at all, with two exceptions:
//
//   - The transaction used a slot that was moving, while the clock of a third group was ahead.
//   - The transaction ran during the flush that is undone, and that flush took steps (kv/frontend/keyspace/flushsteps.go).
//
// # Commands for Redis
//
// The format resp writes the whole backup to a temporary file first, because an interrupted part cannot be removed from
// a stream of commands.
//
// The format resp is written for Redis 7.0. Redis 6.2 gets all data too, but rejects the commands that set the counters
// of streams. Streams keep their groups and pending entries, but not the idle times of consumers. The writer holds one
// stream for each group in memory.
//
// Redis 8.8 and Valkey 9.1 changed how they encode a field or value of exactly 16,378 or 2,097,146 bytes in a stream. raftkv reads
// both encodings, but none suits all servers, and DUMP writes the older one. Commands do not depend on the encoding.
package backup
