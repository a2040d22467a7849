// Package snapshot has the format, the store and the policy of snapshots. This overview follows a snapshot from its cause to its
// installation. format.go has the format, which kv/replication/fsm/snapshot.go fills, and docs/internals/disk.md explains the design.
//
// # When
//
// policy.go has four rules. A snapshot is due:
//
//   - if the estimated replay exceeds --replay-budget; or a third of it if a snapshot is quick, or a tenth in an idle group;
//   - if the log exceeds 64 MiB and twice the state, and half of that can be compacted;
//   - if the state has shrunk by half, and by 4 MiB, from its peak since the last snapshot;
//   - on a disk below --min-free, if the state has shrunk by a tenth, or more log can be freed than the state's size. The first rule
//     is then off. A replica that has been idle for 1 s frees its log in this way already up to a quarter above --min-free.
//
// With the default budget, snapshots of the first rule run for at most a fifth of the time, and write at most 8 MiB/s on average for
// each replica. So after a snapshot of 200 MiB the next one waits at least 25 s.
//
// After a large deletion such as FLUSHALL, the third rule waits for the time of --history, and the older snapshots stay too, so that
// the deletion can be undone. The price is that a restart in that time rebuilds the deleted data. On a short disk, below four times
// --min-free, nothing waits for undo.
//
// # Writing
//
// The leader gives one replica at a time the permission to write (kv/replication/group/turns.go). This only protects latency: two
// snapshots at once would be safe. The writer pauses three times as long as it works, so it slows down on a busy disk. Files are
// flushed and deleted in small steps.
//
// A snapshot leaves a reserve of disk space for the logs (kv/replication/raftlog/space.go). If it does not fit, the older of the two
// kept snapshots is deleted first.
//
// # Compaction
//
// After a snapshot the log keeps about 16 MiB, and at least 64 entries. On a short disk a state below 16 MiB keeps one entry, and on a
// full disk other states keep 1 MiB. Up to 512 MiB stay for a live follower that needs them, unless the disk is full and the state is
// below 1 MiB.
//
// # Installing
//
// A follower checks the bytes of its leader's snapshot while they arrive (verify.go). Then it frees its own keys before it builds the
// new state, because there may be no memory for both. It serves no slot meanwhile. If loading fails, the node stops, and must start
// again from its disk.
package snapshot
