// Package redis groups the Redis data model: the wire format, the commands and their effects on keys in memory,
// scripts, and the formats of values. It has no networking and no Raft. All of it is deterministic, since every replica
// executes the same commands.
//
//	resp, clusterreply  the protocol; redirects and errors of a cluster, as clients read them
//	command, execute    the table of commands; their effects
//	store, database     the keys in memory; the prefixes of numbered databases
//	lockrecord          the keys of the Go client's locks, as a restore treats them
//	collection, stream  lists, hashes, sets, sorted sets and streams, as B+ trees
//	geo, hll, rdb       positions, HyperLogLogs, and the format of DUMP
//	script              Lua
//
// Begin with command/table.go, where a command is added.
//
// # Costs and limits
//
// Whole reads such as HGETALL, searches such as LREM and LPOS, SORT, unions, the STORE commands, ZREMRANGEBY* and COPY block their group.
// For a million elements they need up to 1 s, or 3 s if they sort or write them. The cost of an intersection depends on its smallest set.
// Cache misses dominate the cost of a small write, so the store avoids them: see chunks.go, index.go and prefetch.go in store.
//
// Even the limit on a value's size is in the log, or replicas with different settings could disagree on whether an APPEND succeeds.
//
// # Small differences from Redis
//
// docs/reference/redis-behavior.md has those that programs are likely to notice. These remain:
//
//   - Up to 4 KiB, a hash or a set keeps the order of insertion. A score of -0 becomes 0. SORT ALPHA compares all bytes, in any locale.
//   - The last digit of a STOREDIST score may differ, and so may the order of members at the same distance.
//   - Trimming a stream with ~ removes up to 100 entries or 4 KiB at a time. So it may keep more or fewer entries than Redis, but never
//     fewer than the command asks for.
package redis
